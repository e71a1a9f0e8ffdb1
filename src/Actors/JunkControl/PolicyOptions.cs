using System.Collections.Immutable;
using System.Net;

namespace MailCluster.Actors.JunkControl;

/// <summary>The settings of greylisting. The default times are those of RFC 6647 §5.</summary>
internal sealed record GreylistOptions
{
    public bool IsOn { get; init; }

    public TimeSpan Delay { get; init; } = TimeSpan.FromMinutes(1);

    public TimeSpan RetryWindow { get; init; } = TimeSpan.FromDays(1);

    public TimeSpan KeepKnownFor { get; init; } = TimeSpan.FromDays(35);

    public int EntriesMax { get; init; } = 1_000_000;

    public ImmutableArray<IPNetwork> ExemptNetworks { get; init; } = [];
}

/// <summary>The limits of junk that the server keeps instead of delivering it.</summary>
internal sealed record HeldJunkOptions
{
    /// <summary>How long junk stays held in the queue. Zero means until an administrator removes it.</summary>
    public TimeSpan Lifetime { get; init; }

    public int QuarantinedPerTenantMax { get; init; } = 100_000;
}
