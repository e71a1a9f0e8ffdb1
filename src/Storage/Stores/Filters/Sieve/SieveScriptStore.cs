using System.Collections.Immutable;
using MailCluster.Actors.Sieve;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Sieve;

namespace MailCluster.Storage.Stores.Filters.Sieve;

internal sealed class SieveScriptStore(ISqlEngine engine, TimeProvider time) : ISieveScripts
{
    private const string OfOwner = "WHERE mailbox = $1 AND tenant = $2 ";

    private const string Put =
        "INSERT INTO sieve_script (mailbox, tenant, name, is_active, modified, content, set_by) "
        + "VALUES ($1, $2, $3, 0, $4, $5, $6) ON CONFLICT (mailbox, tenant, name) DO UPDATE "
        + "SET modified = excluded.modified, content = excluded.content, set_by = excluded.set_by, activated_by = 0";

    /// <summary>A new name can make another script include this one, so it counts like an activation.</summary>
    private const string Rename =
        "UPDATE sieve_script SET name = $4, activated_by = CASE WHEN is_active = 0 THEN $5 ELSE activated_by END "
        + $"{OfOwner}AND name = $3";

    private const string Select =
        $"SELECT name, is_active, content, modified, set_by, activated_by FROM sieve_script {OfOwner}";

    public ValueTask<ImmutableArray<SieveScriptInfo>> ListAsync(
        SieveOwner owner, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => ListAsync(session, owner), cancellationToken);

    public ValueTask<StoredScript?> GetAsync(SieveOwner owner, string name, CancellationToken cancellationToken) =>
        SieveScript.IsName(name)
            ? engine.ReadAsync(session => GetAsync(session, owner, name), cancellationToken) : default;

    public Task<SieveOutcome> PutAsync(
        SieveOwner owner, string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        PutAsync(owner, name, content, activates: false, null, cancellationToken);

    /// <param name="activates">Whether the same transaction makes the script the active one.</param>
    /// <param name="objection">
    /// Is called in the transaction with the script of this name, or null. If it returns an outcome, nothing changes.
    /// </param>
    public async Task<SieveOutcome> PutAsync(
        SieveOwner owner, string name, ReadOnlyMemory<byte> content, bool activates,
        Func<StoredScript?, SieveOutcome?>? objection, CancellationToken cancellationToken) =>
        ScriptRules.CheckName(name) ?? ScriptRules.CheckContent(owner.Level, name, content.Span)
        ?? await SaveAsync(owner, name, content, activates, objection, cancellationToken).ConfigureAwait(false);

    private async Task<SieveOutcome> SaveAsync(
        SieveOwner owner, string name, ReadOnlyMemory<byte> content, bool activates,
        Func<StoredScript?, SieveOutcome?>? objection, CancellationToken cancellationToken) =>
        ScriptRules.CheckName(name) ?? await ChangeAsync(
            owner,
            async (session, stored) =>
            {
                var refusal = objection?.Invoke(await GetAsync(session, owner, name).ConfigureAwait(false));
                if ((refusal ?? ScriptRules.CheckSpace(stored, name, content.Length)) is { } refused)
                {
                    return refused;
                }

                _ = await session.RunAsync(
                    Put,
                    Values(owner, name, time.GetUtcNow().ToUnixTimeMilliseconds(), content.ToArray(), owner.By.Stored))
                    .ConfigureAwait(false);
                return activates ? await ActivateAsync(session, owner, name).ConfigureAwait(false) : SieveOutcome.Done;
            },
            cancellationToken).ConfigureAwait(false);

    /// <summary>Stores a script that need not compile. It must not replace the active one.</summary>
    public Task<SieveOutcome> PutInactiveAsync(
        SieveOwner owner, string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) => SaveAsync(
        owner, name, content, activates: false,
        stored => ScriptRules.CheckBytes(content.Length)
            ?? (stored is { IsActive: true } ? ScriptRules.Replaced : null),
        cancellationToken);

    public SieveOutcome Check(SieveOwner owner, ReadOnlySpan<byte> content) =>
        ScriptRules.CheckContent(owner.Level, "script", content) ?? SieveOutcome.Done;

    /// <summary>An import may have stored a script that cannot run. It is compiled outside the transaction.</summary>
    public async Task<SieveOutcome> ActivateAsync(
        SieveOwner owner, string? name, CancellationToken cancellationToken) =>
        (await GetAsync(owner, name ?? "", cancellationToken).ConfigureAwait(false) is { } found
            ? ScriptRules.CheckContent(owner.Level, found.Name, found.Content) : null)
        ?? await ChangeAsync(
            owner,
            async (session, stored) => name is null || stored.Any(script => script.Name == name)
                ? await ActivateAsync(session, owner, name ?? "").ConfigureAwait(false) : ScriptRules.NotFound,
            cancellationToken).ConfigureAwait(false);

    public Task<SieveOutcome> DeleteAsync(SieveOwner owner, string name, CancellationToken cancellationToken) =>
        ChangeAsync(
            owner,
            async (session, stored) => stored.FirstOrDefault(script => script.Name == name) switch
            {
                null => ScriptRules.NotFound,
                { IsActive: true } => ScriptRules.Active,
                _ => await RunAsync(session, $"DELETE FROM sieve_script {OfOwner}AND name = $3", Values(owner, name))
                    .ConfigureAwait(false),
            },
            cancellationToken);

    public Task<SieveOutcome> RenameAsync(
        SieveOwner owner, string name, string newName, CancellationToken cancellationToken) =>
        ChangeAsync(
            owner,
            async (session, stored) => !stored.Any(script => script.Name == name) ? ScriptRules.NotFound
                : stored.Any(script => script.Name == newName) ? ScriptRules.AlreadyExists
                : ScriptRules.CheckName(newName) ?? await RunAsync(
                    session, Rename, Values(owner, name, newName, owner.By.Stored)).ConfigureAwait(false),
            cancellationToken);

    public async ValueTask<SieveOutcome> HaveSpaceAsync(
        SieveOwner owner, string name, long size, CancellationToken cancellationToken) =>
        ScriptRules.CheckName(name) ?? ScriptRules.CheckSize(size)
        ?? ScriptRules.CheckSpace(await ListAsync(owner, cancellationToken).ConfigureAwait(false), name, size)
        ?? SieveOutcome.Done;

    /// <summary>Returns the owner's columns "mailbox" and "tenant", followed by further parameters.</summary>
    public static object[] Values(SieveOwner owner, params ReadOnlySpan<object> more) =>
        [owner.Level == SieveLevel.User ? owner.Id : 0L, owner.Level == SieveLevel.Tenant ? owner.Id : 0L, .. more];

    public static ValueTask<StoredScript?> GetAsync(ISqlSession session, SieveOwner owner, string name) =>
        session.FindAsync(Select + "AND name = $3", Read, Values(owner, name));

    public static ValueTask<StoredScript?> GetActiveAsync(ISqlSession session, SieveOwner owner) =>
        session.FindAsync(Select + "AND is_active = 1", Read, Values(owner));

    public static ValueTask<ImmutableArray<SieveScriptInfo>> ListAsync(ISqlSession session, SieveOwner owner) =>
        session.ListAsync(
            $"SELECT name, is_active, CAST(length(content) AS bigint), modified FROM sieve_script {OfOwner}"
            + "ORDER BY name",
            static row => new SieveScriptInfo(row.Text(0), row.Number(1) != 0, row.Number(2), row.Time(3)),
            Values(owner));

    private static ValueTask<SieveOutcome> ActivateAsync(ISqlSession session, SieveOwner owner, string name) =>
        RunAsync(
            session,
            "UPDATE sieve_script SET is_active = CASE WHEN name = $3 THEN 1 ELSE 0 END, "
            + $"activated_by = CASE WHEN name = $3 AND is_active = 0 THEN $4 ELSE activated_by END {OfOwner}"
            + "AND (is_active = 1 OR name = $3)",
            Values(owner, name, owner.By.Stored));

    private static StoredScript Read(ISqlRow row) => new(row.Text(0), row.Number(1) != 0, row.Octets(2), row.Time(3))
    {
        Persons = Acting.PersonsOf(row.Number(4), row.Number(5)),
    };

    private static async ValueTask<SieveOutcome> RunAsync(ISqlSession session, string sql, object[] values)
    {
        _ = await session.RunAsync(sql, values).ConfigureAwait(false);
        return SieveOutcome.Done;
    }

    private static async ValueTask<bool> ExistsAsync(ISqlSession session, SieveOwner owner) =>
        owner.Level == SieveLevel.Host || await session.NumberAsync(
            $"SELECT id FROM {(owner.Level == SieveLevel.User ? "mailbox" : "tenant")} WHERE id = $1", owner.Id)
            .ConfigureAwait(false) is not null;

    private Task<SieveOutcome> ChangeAsync(
        SieveOwner owner, Func<ISqlSession, ImmutableArray<SieveScriptInfo>, ValueTask<SieveOutcome>> change,
        CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            owner.Level == SieveLevel.User ? DirectoryScope.OfLogin(owner.Id) : new() { Tenants = [owner.Id] },
            async session => await ExistsAsync(session, owner).ConfigureAwait(false)
                ? await change(session, await ListAsync(session, owner).ConfigureAwait(false)).ConfigureAwait(false)
                : ScriptRules.NotFound,
            outcome => outcome.IsDone ? ChangeNotice.OfScripts(owner) : default, cancellationToken);
}
