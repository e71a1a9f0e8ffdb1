namespace MailCluster.Shared.Learning;

/// <summary>How many copies the classifier has filed as junk, and how many of them users have rescued.</summary>
internal readonly record struct Filings(long Filed, long Rescued)
{
    /// <summary>Fewer rescues may be the slips of one user.</summary>
    public const int RescuedMin = 10;

    /// <summary>A message may have been filed before the counted time, and rescued within it.</summary>
    public double Share => Rescued == 0 ? 0 : (double)Rescued / Math.Max(Filed, Rescued);

    /// <summary>Each step halves the distance between the threshold and 100.</summary>
    public int Steps => Rescued < RescuedMin ? 0 : Share switch { < 0.02 => 0, < 0.1 => 1, < 0.3 => 2, _ => 3 };
}

/// <summary>Raises the classifier's threshold where users rescue much of what it files.</summary>
/// <param name="tenants">The tenants that have rescued the most.</param>
internal sealed class RescueRates(int configured, Filings total, IReadOnlyDictionary<TenantId, Filings> tenants)
{
    public Filings Total => total;

    /// <summary>The tenant with the most rescues is left out, so that it cannot weaken the others' filter.</summary>
    public int HostThreshold { get; } =
        Raise(configured, Without(total, tenants.Values.DefaultIfEmpty().MaxBy(static one => one.Rescued)));

    /// <summary>The tenants whose threshold is above that of the host.</summary>
    public IEnumerable<TenantId> RaisedTenants => tenants.Keys.Where(tenant => ThresholdOf(tenant) > HostThreshold);

    public int ThresholdOf(TenantId tenant) =>
        Math.Max(HostThreshold, Raise(configured, tenants.GetValueOrDefault(tenant)));

    private static int Raise(int threshold, Filings filings) => 100 - ((100 - threshold) >> filings.Steps);

    private static Filings Without(Filings all, Filings part) =>
        new(all.Filed - part.Filed, all.Rescued - part.Rescued);
}
