namespace MailCluster.Shared.Mailboxes;

/// <summary>The rules for the storage that all mailboxes of a tenant share.</summary>
internal static class TenantStorage
{
    private const int WarningPercent = 90;

    /// <summary>It is lower than the warning level, so that a tenant near that level is not warned daily.</summary>
    private const int RecoveredPercent = 85;

    /// <param name="limit">Null means unlimited.</param>
    public static bool IsNearlyFull(long used, long? limit, bool wasNearlyFull = false) =>
        limit is { } total && StorageText.Percent(used, total) >= (wasNearlyFull ? RecoveredPercent : WarningPercent);

    /// <summary>Returns the quota with less free space, which is the one that will refuse mail first.</summary>
    public static (long Used, long? Limit) Tighter((long Used, long? Limit) mailbox, (long Used, long? Limit) tenant) =>
        tenant.Limit is null || mailbox.Limit - mailbox.Used <= tenant.Limit - tenant.Used ? mailbox : tenant;
}
