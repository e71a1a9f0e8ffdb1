using System.Collections.Immutable;

namespace MailCluster.Jmap;

/// <summary>The settings that the node supplies. JmapOptions describes them.</summary>
internal sealed record JmapSettings
{
    public required ImmutableArray<string> AllowedOrigins { get; init; }

    public required int MaxRequestsPerUser { get; init; }

    public required long MaxUploadSize { get; init; }
}
