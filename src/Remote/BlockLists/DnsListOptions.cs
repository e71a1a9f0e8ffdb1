using System.Collections.Immutable;
using System.Net;

namespace MailCluster.Remote.BlockLists;

/// <summary>One DNS block list or allow list (RFC 5782).</summary>
/// <param name="Name">Stands for the zone in replies and logs, because a zone may contain an access key.</param>
/// <param name="Weight">Positive for a block list, negative for an allow list.</param>
internal sealed record DnsList(string Zone, string Name, int Weight)
{
    /// <summary>The answers that count. If it is empty, all do.</summary>
    public ImmutableArray<IPNetwork> Answers { get; init; } = [];

    /// <summary>An answer counts only if its last byte has one of these bits (RFC 5782 §2.3). 0 means any.</summary>
    public int Mask { get; init; }

    public bool Counts(IPAddress answer) =>
        (Answers.IsEmpty || Answers.Any(network => network.Contains(answer)))
        && (Mask == 0 || (answer.GetAddressBytes()[^1] & Mask) != 0);
}

internal sealed record DnsListOptions
{
    public ImmutableArray<DnsList> Lists { get; init; } = [];

    public int RefuseScore { get; init; } = 1;

    /// <summary>Null if no score marks mail as junk.</summary>
    public int? JunkScore { get; init; }

    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(3);

    public ImmutableArray<IPNetwork> ExemptNetworks { get; init; } = [];
}
