using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.BlockLists;

internal enum ListResult
{
    NotListed,
    Listed,

    /// <summary>The list did not answer in time.</summary>
    Unavailable,

    /// <summary>The list answers with an error code, or lists everything.</summary>
    Broken,
}

/// <param name="Detail">The A records of a listed client, or the problem of the list.</param>
internal sealed record ListAnswer(DnsList List, ListResult State, string Detail = "");

/// <summary>Queries one DNS list. <see cref="IDnsLookup"/> caches the answers for their TTL.</summary>
internal sealed class DnsListZone(DnsList list, IDnsLookup dns)
{
    public const string NoAnswer = "it does not answer";

    /// <summary>The test entry that every list must have (RFC 5782 §5).</summary>
    private static readonly IPAddress AlwaysListed = IPAddress.Parse("127.0.0.2");

    public DnsList List => list;

    /// <summary>Looks a client up. A listing is believed only if the list does not also list 127.0.0.1.</summary>
    public async Task<ListAnswer> LookUpAsync(IPAddress client)
    {
        var answer = await AskAsync(client);
        if (Problem(answer) is { } problem)
        {
            return problem;
        }

        if (!answer.Records.Any(list.Counts))
        {
            return new(list, ListResult.NotListed);
        }

        return await FindWildcardAsync(client.AddressFamily)
            ?? new(list, ListResult.Listed, string.Join(", ", answer.Records));
    }

    /// <summary>Checks both test entries. The result is Listed if the list works.</summary>
    public async Task<ListAnswer> TestAsync()
    {
        var answer = await AskAsync(AlwaysListed);
        return await FindWildcardAsync(AddressFamily.InterNetwork) ?? Problem(answer)
            ?? (answer.Status == DnsStatus.Found ? new(list, ListResult.Listed)
                : new(list, ListResult.NotListed, "it lacks the test entry 127.0.0.2, so the zone may be misspelled"));
    }

    /// <summary>Returns the list's explanation of an entry (RFC 5782 §2.1), fit for an SMTP reply.</summary>
    public async Task<string> ExplainAsync(IPAddress client)
    {
        const int LengthMax = 160;
        var texts = await dns.TextsAsync(NameOf(client), CancellationToken.None);
        return texts.Records is [var text, ..]
            ? string.Concat(text.Take(LengthMax).Select(static c => c is >= ' ' and <= '~' ? c : ' ')).Trim() : "";
    }

    /// <summary>
    /// RFC 5782 §2.3 keeps answers in 127.0.0.0/8; others come from expired zones and from resolvers that rewrite
    /// NXDOMAIN. Lists refuse a query with 127.255.255.x (Spamhaus), 127.0.0.255 (dnswl.org) or 127.0.0.1 (URIBL).
    /// </summary>
    private static bool IsErrorCode(IPAddress answer) =>
        answer.GetAddressBytes() is [not 127, ..] or [_, 255, 255, _] or [_, 0, 0, 1 or 255];

    private ListAnswer? Problem(DnsAnswer<IPAddress> answer) =>
        answer.Status == DnsStatus.Unavailable ? new(list, ListResult.Unavailable, NoAnswer)
        : answer.Records.FirstOrDefault(IsErrorCode) is { } code
            ? new(list, ListResult.Broken, $"it answers with the error code {code}") : null;

    private async Task<ListAnswer?> FindWildcardAsync(AddressFamily family)
    {
        var never = family == AddressFamily.InterNetwork ? IPAddress.Loopback : IPAddress.Loopback.MapToIPv6();
        var answer = await AskAsync(never);
        return Problem(answer) ?? (answer.Status == DnsStatus.Found
            ? new(list, ListResult.Broken, $"it lists {never}, which no list may do, so it probably lists everything")
            : null);
    }

    private ValueTask<DnsAnswer<IPAddress>> AskAsync(IPAddress address) =>
        dns.AddressesAsync(NameOf(address), AddressFamily.InterNetwork, CancellationToken.None);

    /// <summary>Reverses the bytes of an IPv4 address, or the nibbles of an IPv6 one (RFC 5782 §2.1, §2.4).</summary>
    private string NameOf(IPAddress address)
    {
        var bytes = address.GetAddressBytes();
        ImmutableArray<string> labels = address.AddressFamily == AddressFamily.InterNetwork
            ? [.. bytes.Select(static part => part.ToString(CultureInfo.InvariantCulture))]
            : [.. Convert.ToHexStringLower(bytes).Select(static digit => digit.ToString())];
        return $"{string.Join('.', labels.Reverse())}.{list.Zone}";
    }
}
