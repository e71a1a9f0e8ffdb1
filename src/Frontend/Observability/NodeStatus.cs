using MailCluster.Actors.Storage;
using MailCluster.Frontend.Cluster;
using MailCluster.Frontend.Edge.Accept;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// What /health/ready says of the node: starting, serving, draining, what the store says of itself, and what is short.
/// </summary>
internal sealed class NodeStatus(
    IMailStore store, ResourceWatch resources, OverloadGate overload, CertificateWatch certificates,
    ClusterNode? cluster = null, UnsentMailWatch? unsent = null)
{
    private volatile bool _isServing;
    private volatile bool _isDraining;

    public bool IsDraining => _isDraining;

    /// <summary>Why no new work should come here; empty when it should.</summary>
    public IReadOnlyList<string> Reasons
    {
        get
        {
            var reasons = new List<string>();
            if (_isDraining)
            {
                reasons.Add("the node is draining");
            }
            else if (!_isServing)
            {
                reasons.Add("the node is starting");
            }

            if (store.Fault is { } fault && cluster?.Outage is null)
            {
                reasons.Add($"the store cannot be written to: {fault}");
            }

            if (cluster is not null)
            {
                reasons.AddRange(cluster.Reasons);
            }

            return reasons;
        }
    }

    /// <summary>
    /// Why new mail (OXSMTP-EV-12) or new connections (OXSMTP-EV-15) are refused although the node is ready; empty when
    /// they are taken. No reason to send nobody here: POP3 or whoever is connected is served, and the others are told
    /// to come again.
    /// </summary>
    public IReadOnlyList<string> Shortages =>
        new[] { resources.Why, overload.Why, cluster?.Outage }.OfType<string>().ToList();

    /// <summary>
    /// What to see to although the node is ready: settings of the database that may lose acknowledged mail, and
    /// certificates that end soon.
    /// </summary>
    public IReadOnlyList<string> Advice => [.. cluster?.Database.Advice ?? [], .. certificates.Advice];

    /// <summary>Reported whether the node is ready or degraded: mail waits while outbound delivery is off.</summary>
    public IReadOnlyList<string> Warnings => unsent?.Warning is { } warning ? [warning] : [];

    public void Serve() => _isServing = true;

    public void Drain() => _isDraining = true;
}
