using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Outbound;

/// <summary>The dependencies that all domain actors of a node share.</summary>
internal sealed record DomainDependencies(
    OutboundDispatcher Dispatcher, IOutboundStore Store, OutboundOptions Options, TransferBudget Budget,
    SendingRates Rates, TimeProvider Time, Func<ShardId, bool> IsOwner)
{
    /// <summary>Limits attempts at unreachable domains (probes) to half of <see cref="Budget"/>.</summary>
    public TransferBudget Probes { get; } = new((Options.TransfersMax + 1) / 2, (Options.TransfersPerTenant + 1) / 2);
}
