using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>Turns <see cref="MailboxRules"/> into SQL, for queries that select many mailboxes.</summary>
internal static class MailboxRuleSql
{
    /// <summary>Returns a condition that holds if the action is allowed.</summary>
    /// <param name="mailbox">The expression for the id of the mailbox.</param>
    /// <param name="tenant">The expression for the tenant of a row that has no mailbox.</param>
    public static string Allows(MailboxAction action, string mailbox, string tenant = "0")
    {
        var owner = $"coalesce((SELECT la.tenant FROM account la WHERE la.id = {mailbox}), {tenant})";
        return MailboxRules.Allows(action, MoveState.None) == MailboxRules.Allows(action, MoveState.None, false, true)
            ? AllowsUnlocked(action, mailbox)
            : $"({AllowsUnlocked(action, mailbox)} AND NOT {HostLockSql.IsRecent(mailbox, owner)})";
    }

    private static string AllowsUnlocked(MailboxAction action, string mailbox)
    {
        var state = $"coalesce((SELECT um.state FROM user_move um WHERE um.mailbox = {mailbox}), 0)";
        var (active, suspended) = (States(action, true), States(action, true, isSuspended: true));
        return active == suspended ? $"{state} IN ({active})"
            : "CASE WHEN (SELECT ua.suspended OR ut.is_suspended <> 0 FROM account ua JOIN tenant ut "
                + $"ON ut.id = ua.tenant WHERE ua.id = {mailbox}) THEN {state} IN ({suspended}) "
                + $"ELSE {state} IN ({active}) END";
    }

    /// <summary>Lists the numbers of the states that allow the action, or that forbid it.</summary>
    public static string States(MailboxAction action, bool allow, bool isSuspended = false) => string.Join(
        ", ",
        Enum.GetValues<MoveState>().Where(state => MailboxRules.Allows(action, state, isSuspended) == allow)
            .Select(static state => (int)state).DefaultIfEmpty(-1));
}
