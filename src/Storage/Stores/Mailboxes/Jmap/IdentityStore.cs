using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Mailboxes.Jmap;

/// <param name="Name">Equals the address, unless the user has added the identity.</param>
/// <param name="Address">
/// "@" is the user's own address, and "sales@" one in the user's domain, so that both follow a rename.
/// </param>
/// <param name="Settings">A JSON object with the properties that the user has set.</param>
internal sealed record IdentityRow(string Name, string Address, string Settings);

/// <summary>Stores the names and signatures of JMAP identities, and finds addresses to offer as such.</summary>
internal sealed class IdentityStore(ISqlEngine engine)
{
    public const int RowsMax = 50;

    /// <summary>The characters of <see cref="IdentityRow.Settings"/>.</summary>
    public const int SettingsMax = 65_536;

    /// <summary>Clients offer the addresses in a menu, so a longer list would be of no use.</summary>
    public const int AddressesMax = 200;

    /// <summary>Aliases, names in alias domains, groups and grants.</summary>
    private const string Candidates =
        "SELECT CASE WHEN t.folded = '*' AND t.target LIKE '*@%' THEN $4 ELSE t.folded END || '@' || d.name "
        + "FROM alias_target t CROSS JOIN domain d WHERE lower(t.target) IN (lower($3), lower($5)) "
        + "AND d.id = t.domain AND d.tenant + 0 = $2 "
        + "UNION SELECT a.local_part || '@' || d.name FROM group_member m CROSS JOIN group_address a "
        + "CROSS JOIN domain d WHERE m.account = $1 AND a.user_group = m.user_group AND d.id = a.domain "
        + "UNION SELECT address FROM send_as WHERE account = $1 ORDER BY 1 LIMIT $6";

    private const string Save =
        "INSERT INTO jmap_identity (mailbox, name, address, settings) SELECT id, $2, $3, $4 FROM mailbox WHERE id = $1 "
        + "AND (SELECT count(*) FROM jmap_identity WHERE mailbox = $1 AND name <> $2) < $5 "
        + "ON CONFLICT (mailbox, name) DO UPDATE SET settings = excluded.settings";

    /// <summary>Lists addresses that lead to the user or are granted. The caller checks the right to each.</summary>
    public ValueTask<ImmutableArray<string>> ListCandidatesAsync(AccountRecord user) => engine.ReadAsync(
        session => session.ListAsync(
            Candidates, static row => row.Text(0), user.Id.Value, user.Tenant.Value, user.Address, user.LocalPart,
            $"*@{user.DomainName}", (long)AddressesMax),
        CancellationToken.None);

    public ValueTask<ImmutableArray<IdentityRow>> ListAsync(MailboxId mailbox) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT name, address, settings FROM jmap_identity WHERE mailbox = $1 ORDER BY name",
            static row => new IdentityRow(row.Text(0), row.Text(1), row.Text(2)), mailbox.Value),
        CancellationToken.None);

    /// <summary>Returns false if the mailbox has too many rows.</summary>
    public async Task<bool> SaveAsync(MailboxId mailbox, IdentityRow row) => await engine.WriteAsync(
        session => session.RunAsync(Save, mailbox.Value, row.Name, row.Address, row.Settings, (long)RowsMax),
        CancellationToken.None).ConfigureAwait(false) == 1;

    public Task DeleteAsync(MailboxId mailbox, params string[] names) => engine.WriteAsync(
        session => session.RunAsync(
            "DELETE FROM jmap_identity WHERE mailbox = $1 AND name = ANY ($2)", mailbox.Value, names),
        CancellationToken.None);
}
