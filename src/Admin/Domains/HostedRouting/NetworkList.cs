using MailCluster.Actors.JunkControl;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>Reads a gateway's networks as people paste them from a filter's manual, a table or an SPF record.</summary>
internal static class NetworkList
{
    private const string What = "The list of networks";
    private const int QuotedBytesMax = 60;

    private static readonly char[] Separators = [' ', '\t', '\u00A0', '\uFEFF', ',', ';', '"'];

    /// <param name="texts">Each may have several networks and lines. "#" starts a comment.</param>
    /// <returns>The networks without duplicates, in their normal spelling.</returns>
    public static Outcome<string[]> Read(IEnumerable<string?> texts)
    {
        List<string> networks = [];
        HashSet<string> seen = [];
        foreach (var word in texts.SelectMany(WordsOf))
        {
            if (GatewayNetworks.Parse(WithoutMechanism(word))?.ToString() is not { } network)
            {
                return NotANetwork(word);
            }

            if (seen.Add(network))
            {
                networks.Add(network);
            }

            if (networks.Count > GatewayNetworks.NetworksMax)
            {
                return Refusal.Invalid(What, $"Name at most {GatewayNetworks.NetworksMax} networks.");
            }
        }

        return networks.ToArray();
    }

    /// <summary>An empty item is returned as a word, so that it is refused and does not empty the list.</summary>
    private static IEnumerable<string> WordsOf(string? text)
    {
        if (string.IsNullOrWhiteSpace(text))
        {
            return [""];
        }

        return text.Split('\r', '\n')
            .SelectMany(static line => line.Split('#')[0].Split(Separators, StringSplitOptions.RemoveEmptyEntries));
    }

    private static string WithoutMechanism(string word)
    {
        var isOfSpf = word.StartsWith("ip4:", StringComparison.OrdinalIgnoreCase)
            || word.StartsWith("ip6:", StringComparison.OrdinalIgnoreCase);
        return isOfSpf ? word["ip4:".Length..] : word;
    }

    private static Refusal NotANetwork(string word) => Refusal.Invalid(
        What,
        $"\"{UntrustedText.OneLine(word, QuotedBytesMax)}\" is not an IP address, or a network such as 192.0.2.0/24 "
        + $"with zero host bits. A network may be as large as /{GatewayNetworks.IPv4PrefixMin}, or "
        + $"/{GatewayNetworks.IPv6PrefixMin} in IPv6.");
}
