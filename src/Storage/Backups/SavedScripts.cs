using System.Text;
using MailCluster.Actors.Sieve;
using MailCluster.Storage.Stores.Filters.Sieve;

namespace MailCluster.Storage.Backups;

internal sealed record SavedScript(
    string Name, bool IsActive, long Modified, byte[] Content, long SetBy = 0, long ActivatedBy = 0);

/// <summary>Copies the Sieve scripts of a user or a tenant from a backup.</summary>
internal static class SavedScripts
{
    public static async ValueTask<SavedScript[]> ReadAsync(ISqlSession backup, BackupSchema schema, SieveOwner owner) =>
        !schema.Has("sieve_script.content") ? [] :
        [
            .. await backup.ListAsync(
                $"SELECT name, is_active, modified, content, {schema.Number("sieve_script.set_by", "0")}, "
                + $"{schema.Number("sieve_script.activated_by", "0")} FROM sieve_script "
                + "WHERE mailbox = $1 AND tenant = $2",
                static row => new SavedScript(
                    row.Text(0), row.Number(1) != 0, row.Number(2), row.Octets(3), row.Number(4), row.Number(5)),
                SieveScriptStore.Values(owner)).ConfigureAwait(false),
        ];

    /// <summary>Adds the scripts to an owner that the same transaction has created.</summary>
    /// <param name="withPersons">The backup is of this store, so its ids name the same users.</param>
    public static async ValueTask InsertAsync(
        ISqlSession session, SieveOwner owner, SavedScript[] scripts, bool withPersons = false)
    {
        foreach (var script in scripts)
        {
            DirectorySession.Announce(session, ChangeNotice.OfScripts(owner));
            _ = await session.RunAsync(
                "INSERT INTO sieve_script (mailbox, tenant, name, is_active, modified, content, set_by, activated_by) "
                + "VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT DO NOTHING",
                SieveScriptStore.Values(
                    owner, script.Name, script.IsActive ? 1L : 0L, script.Modified, script.Content,
                    withPersons ? script.SetBy : 0, withPersons ? script.ActivatedBy : 0)).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the words of a script that look like an address, or like "@domain".</summary>
    public static IEnumerable<string> AddressesIn(SavedScript script) => Encoding.UTF8.GetString(script.Content)
        .Split(['"', '\\', ' ', '\t', '\r', '\n', '\0', '<', '>', ',', ':', '?', '*'])
        .Where(static word => word.Contains('@', StringComparison.Ordinal)).Distinct();

    public static bool AreValid(SavedScript[]? scripts) => scripts is { Length: <= ScriptRules.ScriptsMax }
        && scripts.All(static script => script is not null && ScriptRules.CheckName(script.Name) is null
            && script.Content.Length > 0 && ScriptRules.CheckSize(script.Content.Length) is null
            && script.Modified >= 0 && script.Modified <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
        && scripts.Count(static script => script.IsActive) <= 1;
}
