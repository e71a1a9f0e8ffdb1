using System.Collections.Immutable;
using MailCluster.Shared.Sending;

namespace MailCluster.Remote.Signing;

/// <summary>Adapts the expected DNS records to a domain whose MX is meant to lead elsewhere.</summary>
internal static class RoutedRecords
{
    private const string PolicyExcludesMx =
        "This host's MTA-STS policy does not allow the domain's MX, so senders may refuse to deliver. Set the policy's "
        + "mode to none, and then remove this record.";

    public static bool WantsOwnMx(DomainRouting routing) =>
        routing is not (DomainRouting.Gateway or DomainRouting.Remote);

    public static ImmutableArray<PublishedRecord> For(
        this ImmutableArray<PublishedRecord> records, DomainRouting routing, MailHosts hosts)
    {
        if (WantsOwnMx(routing))
        {
            return records;
        }

        var isMxElsewhere = records.Any(static record => record is { Type: "MX", State: RecordState.Different });
        return [.. records.Where(record => IsOffered(record, routing)).Select(Adapt)];

        PublishedRecord Adapt(PublishedRecord record) => record switch
        {
            { Type: "MX" } => AdaptMx(record, routing, hosts),
            _ when isMxElsewhere && record.IsMtaSts() && hosts.Web is not null =>
                record with { State = RecordState.Different, Why = PolicyExcludesMx },
            _ => record,
        };
    }

    /// <summary>
    /// Our MTA-STS policy names only our own hosts, so senders would refuse the domain's MX (RFC 8461 §4.1). The
    /// clients of a remote domain must not be sent here either.
    /// </summary>
    private static bool IsOffered(PublishedRecord record, DomainRouting routing)
    {
        if (routing == DomainRouting.Remote)
        {
            return !record.IsOptional() || record.State == RecordState.Right;
        }

        var isOfMtaSts = record.Purpose().StartsWith("MTA-STS", StringComparison.Ordinal);
        return !isOfMtaSts || record.State == RecordState.Right;
    }

    private static PublishedRecord AdaptMx(PublishedRecord mx, DomainRouting routing, MailHosts hosts)
    {
        if (mx.State == RecordState.Missing)
        {
            var owner = routing == DomainRouting.Gateway ? "gateway" : "mail provider";
            return mx with { Why = $"Publish the MX record of the domain's {owner}. This value would bypass it." };
        }

        if (mx.State != RecordState.Different)
        {
            return mx;
        }

        var why = routing == DomainRouting.Gateway
            ? $"The MX is the domain's gateway, which must pass the mail on to {string.Join(" or ", hosts.Names)}."
            : "The MX is at another provider, as the routing remote says.";
        return mx with { State = RecordState.Right, Wanted = mx.Found, Why = why, IsOwnersValue = true };
    }
}
