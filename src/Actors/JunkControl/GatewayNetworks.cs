using System.Net;

namespace MailCluster.Actors.JunkControl;

/// <summary>
/// The networks from which a filter passes a domain's mail on. Other people use such a filter too, so a client there
/// is an outsider, even if RelayFrom lists it.
/// </summary>
/// <param name="Stored">The networks, separated by spaces.</param>
internal sealed record GatewayNetworks(string Stored)
{
    /// <summary>The large cloud filters publish up to some hundred networks.</summary>
    public const int NetworksMax = 1000;

    /// <summary>The shortest prefixes. They admit the ranges of such filters, but not the whole Internet.</summary>
    public const int IPv4PrefixMin = 12;

    /// <inheritdoc cref="IPv4PrefixMin"/>
    public const int IPv6PrefixMin = 28;

    /// <summary>The text and the parsed networks together take about this much for each character.</summary>
    private const int BytesPerCharacter = 8;

    private readonly IPNetwork[] _networks = [.. Stored.Split(' ').Select(Parse).OfType<IPNetwork>()];

    /// <summary>The memory that a cached list takes.</summary>
    public long Bytes => (long)Stored.Length * BytesPerCharacter;

    public static IPNetwork? Parse(string text) => TrustedServers.Parse(text, IPv4PrefixMin, IPv6PrefixMin);

    public string[] ToTexts() => Stored.Split(' ');

    /// <param name="client">An IPv4 address must not be mapped to IPv6.</param>
    public bool Contains(IPAddress client) => Array.Exists(_networks, network => network.Contains(client));

    public bool Equals(GatewayNetworks? other) => Stored == other?.Stored;

    public override int GetHashCode() => Stored.GetHashCode(StringComparison.Ordinal);
}
