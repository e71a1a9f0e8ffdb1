using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <param name="Move">The state of a user's move, as it is stored.</param>
internal sealed record RosterEntry(long Id, string Name, MoveState Move = MoveState.None, bool HasPassword = false)
{
    /// <summary>The user is only a copy of one who works at the old server.</summary>
    internal bool IsCopy => MailboxRules.Allows(MailboxAction.Overwrite, Move);

    internal bool WorksHere => MailboxRules.Allows(MailboxAction.Open, Move);

    internal bool HasMovedHere => Move == MoveState.Finished;

    internal string Domain => Name[(Name.LastIndexOf('@') + 1)..];
}

/// <summary>The names in a tenant with their ids, by which a move tells a rename from a removal.</summary>
internal sealed record TenantRoster(
    long Id, string Name, IReadOnlyList<RosterEntry> Domains, IReadOnlyList<RosterEntry> Groups,
    IReadOnlyList<RosterEntry> Users)
{
    /// <summary>One statement reads all of it, so that a rename meanwhile hides nobody.</summary>
    private const string Select =
        "SELECT 0, id, name, 0, 0 FROM domain WHERE tenant = $1 "
        + "UNION ALL SELECT 1, id, name, 0, 0 FROM user_group WHERE tenant = $1 "
        + "UNION ALL SELECT 2, a.id, a.local_part || '@' || d.name, coalesce(m.state, 0), "
        + "CASE WHEN a.stored_key IS NULL AND a.foreign_hash IS NULL THEN 0 ELSE 1 END FROM domain d "
        + "JOIN account a ON a.domain = d.id LEFT JOIN user_move m ON m.mailbox = a.id WHERE d.tenant = $1 ORDER BY 2";

    public static async ValueTask<TenantRoster> ReadAsync(ISqlSession session, TenantRecord tenant)
    {
        var rows = (await session.ListAsync(
            Select,
            static row => (Kind: row.Number(0),
                Entry: new RosterEntry(row.Number(1), row.Text(2), (MoveState)row.Number(3), row.Number(4) != 0)),
            tenant.Id.Value).ConfigureAwait(false)).ToLookup(static row => row.Kind, static row => row.Entry);
        return new(tenant.Id.Value, tenant.Name, [.. rows[0]], [.. rows[1]], [.. rows[2]]);
    }
}
