using System.Collections.Immutable;
using System.Net;

namespace MailCluster.Actors.Sending;

/// <param name="HeloName">The name that is sent in EHLO from this address, with A-labels.</param>
internal sealed record SourceAddress(IPAddress Address, string HeloName);

/// <summary>The addresses from which certain mail is sent. Two pools are equal if their contents are.</summary>
internal sealed record SourcePool(string Name, ImmutableArray<SourceAddress> Addresses)
{
    /// <summary>The status of an attempt that found no usable source address (RFC 3463 §3.4).</summary>
    public const string NoAddressStatus = "4.3.5";

    public bool Equals(SourcePool? other) =>
        other is not null && Name == other.Name && Addresses.SequenceEqual(other.Addresses);

    public override int GetHashCode() => Name.GetHashCode(StringComparison.Ordinal);
}
