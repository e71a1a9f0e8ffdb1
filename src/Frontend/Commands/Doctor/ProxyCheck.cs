using System.Net;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Options;
using MailCluster.Remote.Routing;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Diagnosis;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Warns if many of the last day's connections came from private addresses, as they do from a proxy.</summary>
internal static class ProxyCheck
{
    public const string Name = "client-addresses";

    private const int ConnectionsMin = 20;

    /// <summary>A proxy can be in front of only one port, or of only one IP family.</summary>
    private const double ShareMin = 0.25;

    public static async Task<Finding[]> RunAsync(
        DoctorContext context, StoreInspection? store, CancellationToken cancellationToken)
    {
        if (store is null)
        {
            return [];
        }

        try
        {
            var since = context.Time.GetUtcNow().AddDays(-1);
            return Judge(context.Options, await new ActivityStore(store).ListAsync(since, cancellationToken));
        }
        catch (StoreUnavailableException e)
        {
            var problem = $"The database failed during the check: {e.Message}";
            return [Finding.Error(Name, problem, "Check it, and run doctor again.")];
        }
    }

    private static Finding[] Judge(MailClusterOptions options, IReadOnlyList<ActivityHour> hours)
    {
        var total = hours.SelectMany(static hour => hour.Events)
            .Where(static count => count.Name == ActivityEvents.Connected).Sum(static count => count.Count);
        var suspects = hours.SelectMany(static hour => hour.Connections)
            .Where(source => IsUnknownPrivateAddress(options, source.Name)).ToList();
        var hidden = suspects.Sum(static source => source.Count);
        if (hidden < ConnectionsMin || hidden < total * ShareMin)
        {
            return [];
        }

        return
        [
            Finding.Warning(
                suspects.MaxBy(static source => source.Count).Name,
                $"{hidden} of the last day's {total} connections came from private addresses such as this one. If it "
                + "is a proxy, it hides the clients' addresses from SPF, block lists and limits.",
                "Make the proxy keep the address, or turn on its PROXY protocol and name it in each listener's "
                + "ProxyProtocolFrom (see kubernetes.md). Ignore this if these are real clients or health checks."),
        ];
    }

    /// <param name="source">An address, or an IPv6 network.</param>
    private static bool IsUnknownPrivateAddress(MailClusterOptions options, string source)
    {
        var known = options.Smtp.Bindings.SelectMany(static binding => binding.RelayFrom)
            .Concat(options.Accounts.TrustedNetworks);
        return IPAddress.TryParse(source.Split('/')[0], out var address)
            && SpecialNetworks.Contains(address)
            && !known.Any(network => network.Contains(address));
    }
}
