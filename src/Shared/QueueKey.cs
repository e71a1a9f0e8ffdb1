namespace MailCluster.Shared;

/// <summary>
/// Identifies an outbound queue, which holds one tenant's mail for one remote domain. Separate queues keep a flood from
/// one tenant from delaying the others. One node owns all queues of a domain.
/// </summary>
/// <param name="Domain">The domain in lower-case A-labels, or an address literal such as "[192.0.2.1]".</param>
/// <param name="Tenant">The tenant that sent or forwarded the mail; 0 for system mail such as bounces.</param>
public readonly record struct QueueKey(string Domain, TenantId Tenant)
{
    /// <summary>The queue's shard, from 0 to <see cref="MailboxId.Shards"/> - 1.</summary>
    public int Shard => ShardOf(Domain);

    /// <summary>
    /// Computes a domain's shard: the FNV-1a hash of its name, spread in the same way as mailbox ids. The value is
    /// stored, so the formula must never change.
    /// </summary>
    public static int ShardOf(string domain)
    {
        var hash = 0xCBF29CE484222325UL;
        foreach (var c in domain)
        {
            hash = unchecked((hash ^ c) * 0x100000001B3);
        }

        return new MailboxId(unchecked((long)hash)).Shard;
    }
}
