using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Migration;

/// <summary>How the last password that the old server accepted compares with ours. The numbers are stored.</summary>
internal enum DoorPassword
{
    /// <summary>No login has passed the door since the password here was set.</summary>
    Unknown = 0,
    Same = 1,

    /// <summary>It has replaced the password here.</summary>
    Kept = 2,
    Differs = 3,
}

internal sealed record DoorUser(MoveState Move, DoorPassword Password);

/// <summary>What applies to a name that is no user.</summary>
/// <param name="SwitchedOff">The switches that the host or the plan has turned off for the tenant.</param>
/// <param name="IsKnown">The name is that of an alias or of a removed user, or a user has just got it.</param>
internal sealed record DoorStranger(string TenantName, UserSwitches SwitchedOff, bool IsKnown);

/// <summary>Reads what a login through a door must not take from a cache, and records the result of one.</summary>
internal sealed class DoorLoginStore(ISqlEngine engine)
{
    private const string FindUser = """
        SELECT m.state, CASE WHEN m.door_version = a.credential_version THEN m.door_password ELSE 0 END
        FROM user_move m JOIN account a ON a.id = m.mailbox WHERE m.mailbox = $1
        """;

    private const string FindStranger = $"""
        SELECT t.name, t.host_switches_off | {SwitchSql.Planned},
            CASE WHEN EXISTS (SELECT 1 FROM alias l WHERE l.domain = $2 AND l.folded = $3)
                OR EXISTS (SELECT 1 FROM account a WHERE a.domain = $2 AND a.folded = $3)
                OR EXISTS (SELECT 1 FROM account a WHERE a.domain = 0 - $2 AND a.folded > $4 AND a.folded < $5)
                OR EXISTS (SELECT 1 FROM login_name n WHERE n.name = $6)
            THEN 1 ELSE 0 END
        FROM tenant t WHERE t.id = $1
        """;

    public async ValueTask<DoorUser> FindAsync(AccountId user, CancellationToken cancel)
    {
        var found = await engine.ReadAsync(
            session => session.FindAsync(
                FindUser, static row => new DoorUser((MoveState)row.Number(0), (DoorPassword)row.Number(1)),
                user.Value),
            cancel).ConfigureAwait(false);
        return found ?? new(MoveState.None, DoorPassword.Unknown);
    }

    /// <param name="folded">The name's local part. A removed user has it with "/" and the id appended.</param>
    /// <param name="typed">The name as the client has sent it, which may be a removed user's login name.</param>
    /// <returns>Null if the tenant no longer exists.</returns>
    public ValueTask<DoorStranger?> FindAsync(
        DomainRecord domain, string folded, string typed, CancellationToken cancel) =>
        engine.ReadAsync(
            session => session.FindAsync(
                FindStranger,
                static row => new DoorStranger(row.Text(0), (UserSwitches)row.Number(1), row.Number(2) != 0),
                domain.Tenant.Value, domain.Id.Value, folded, $"{folded}/", $"{folded}0",
                LoginNameText.Fold(typed) ?? ""),
            cancel);

    /// <param name="version">The account's credential version that was compared.</param>
    public Task RecordAsync(AccountId user, DoorPassword password, long version, CancellationToken cancel) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "UPDATE user_move SET door_password = $2, door_version = $3 WHERE mailbox = $1", user.Value,
                (long)password, version),
            cancel);
}
