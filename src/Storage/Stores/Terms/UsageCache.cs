namespace MailCluster.Storage.Stores.Terms;

/// <summary>
/// Caches the committed sizes of recently queried mailboxes, so that RCPT rarely needs a read. The writer updates the
/// cache after each commit, before it reports that commit. When the cache is full, a part of it is cleared.
/// </summary>
internal sealed class UsageCache
{
    private const int MailboxesMax = 65_536;
    private const int StripeCount = 256;

    private readonly Stripe[] _stripes = new Stripe[StripeCount];

    public UsageCache()
    {
        for (var stripe = 0; stripe < StripeCount; stripe++)
        {
            _stripes[stripe] = new Stripe();
        }
    }

    /// <param name="version">On a miss, pass this value to <see cref="Put"/> after reading the size.</param>
    public bool TryGet(long mailbox, out long octets, out long version)
    {
        var stripe = Of(mailbox);
        lock (stripe)
        {
            version = stripe.Version;
            return stripe.Octets.TryGetValue(mailbox, out octets);
        }
    }

    /// <summary>Caches a size, unless a commit since the given version may have made it stale.</summary>
    public void Put(long mailbox, long octets, long version)
    {
        var stripe = Of(mailbox);
        lock (stripe)
        {
            if (stripe.Version != version)
            {
                return;
            }

            if (stripe.Octets.Count >= MailboxesMax / StripeCount)
            {
                stripe.Octets.Clear();
            }

            stripe.Octets[mailbox] = octets;
        }
    }

    public void Committed(long mailbox, long octets)
    {
        var stripe = Of(mailbox);
        lock (stripe)
        {
            stripe.Version++;
            if (stripe.Octets.ContainsKey(mailbox))
            {
                stripe.Octets[mailbox] = octets;
            }
        }
    }

    /// <summary>Clears the cache after a directory change, which may have removed mailboxes.</summary>
    public void Clear()
    {
        foreach (var stripe in _stripes)
        {
            lock (stripe)
            {
                stripe.Version++;
                stripe.Octets.Clear();
            }
        }
    }

    private Stripe Of(long mailbox) => _stripes[mailbox & (StripeCount - 1)];

    private sealed class Stripe
    {
        public Dictionary<long, long> Octets { get; } = [];

        public long Version { get; set; }
    }
}
