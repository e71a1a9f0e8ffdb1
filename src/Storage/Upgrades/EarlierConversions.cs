namespace MailCluster.Storage.Upgrades;

/// <summary>Finds the mailboxes that a version before 0.9.0 has converted to shared ones.</summary>
internal static class EarlierConversions
{
    /// <summary>True if the audit log shows a conversion of the account "o".</summary>
    public const string IsAudited = """
        EXISTS (SELECT 1 FROM audit e WHERE e.account = o.id AND e.account <> 0
            AND e.action IN ('shared-mailbox.convert', 'directory.close-login'))
        """;

    private static readonly StoreValue IsMarked = new("conversions_marked");

    /// <summary>Marks them once, before the first node serves. A job would show private events meanwhile.</summary>
    public static async Task MarkAsync(ISqlEngine engine, CancellationToken cancellationToken)
    {
        if (await engine.ReadAsync(IsMarked.ReadAsync, cancellationToken).ConfigureAwait(false) is null)
        {
            _ = await engine.WriteBookkeepingAsync(MarkAsync, cancellationToken).ConfigureAwait(false);
        }
    }

    private static async ValueTask<int> MarkAsync(ISqlSession session)
    {
        await IsMarked.WriteAsync(session, 1).ConfigureAwait(false);
        return await session.RunAsync(
            $"UPDATE account AS o SET was_personal = 1 WHERE o.is_shared <> 0 AND o.was_personal = 0 AND {IsAudited}")
            .ConfigureAwait(false);
    }
}
