using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>Turns <see cref="MailboxRules"/> into SQL, for queries that select many mailboxes.</summary>
internal static class MailboxRuleSql
{
    private const int NoState = -1;

    /// <summary>Returns a condition that holds if the action is allowed.</summary>
    /// <param name="mailbox">The expression for the id of the mailbox.</param>
    /// <param name="tenant">The expression for the tenant of a row that has no mailbox.</param>
    public static string Allows(MailboxAction action, string mailbox, string tenant = "0")
    {
        var unlocked = AllowsUnlocked(action, mailbox);
        var allowsWithoutLock = MailboxRules.Allows(action, MoveState.None);
        var allowsWithLock = MailboxRules.Allows(action, MoveState.None, isLocked: true);
        if (allowsWithLock == allowsWithoutLock)
        {
            return unlocked;
        }

        var owner = $"coalesce((SELECT la.tenant FROM account la WHERE la.id = {mailbox}), {tenant})";
        return $"({unlocked} AND NOT {HostLockSql.IsRecent(mailbox, owner)})";
    }

    /// <summary>Lists the numbers of the states that allow the action, or that forbid it.</summary>
    public static string States(MailboxAction action, bool allow, bool isSuspended = false)
    {
        var numbers = Enum.GetValues<MoveState>()
            .Where(state => MailboxRules.Allows(action, state, isSuspended) == allow)
            .Select(static state => (int)state);

        // A list in SQL cannot be empty.
        return string.Join(", ", numbers.DefaultIfEmpty(NoState));
    }

    private static string AllowsUnlocked(MailboxAction action, string mailbox)
    {
        var state = $"coalesce((SELECT um.state FROM user_move um WHERE um.mailbox = {mailbox}), {MoveState.None:D})";
        var usualStates = States(action, allow: true);
        var suspendedStates = States(action, allow: true, isSuspended: true);
        if (usualStates == suspendedStates)
        {
            return $"{state} IN ({usualStates})";
        }

        var isSuspended = $"(SELECT {AccountStateSql.IsSuspendedAlone("ua")} FROM account ua WHERE ua.id = {mailbox})";
        return $"CASE WHEN {isSuspended} THEN {state} IN ({suspendedStates}) ELSE {state} IN ({usualStates}) END";
    }
}
