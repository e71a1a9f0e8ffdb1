using System.Net;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Routing;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>Caches the networks of all domains' gateways as one list. Only clients in RelayFrom need it.</summary>
internal sealed class DeclaredGateways(RoutingStore store, ProfileCache cache)
{
    private const int OnlyKey = 0;

    private readonly ProfileTable<int, GatewayNetworks?> _all = new(cache, "gateways")
    {
        Read = (_, cancel) => store.ListGatewaysAsync(cancel),
        DependsOn = static (_, _) => [Dependency.Any(NoticeKind.Domain)],
        SizeOf = static (_, networks) => new(networks?.Bytes ?? 0),
    };

    /// <inheritdoc cref="Actors.Accounts.IDomainRouter.IsAnyGatewayAsync"/>
    public async ValueTask<bool> ContainsAsync(IPAddress client) =>
        await _all.GetSharedAsync(OnlyKey, CancellationToken.None) is { } networks
        && networks.Contains(SpecialNetworks.Plain(client));
}
