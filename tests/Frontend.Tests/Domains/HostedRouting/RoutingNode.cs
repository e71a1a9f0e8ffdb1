using MailCluster.Frontend.Tests.Terms.Lifecycle;

namespace MailCluster.Frontend.Tests.Domains.HostedRouting;

public sealed class SqliteRoutingNode() : RoutingNode(isCluster: false);

public sealed class PostgresRoutingNode() : RoutingNode(isCluster: true);

/// <summary>A node that enforces DMARC on its gateway listener, as one that "init" has set up.</summary>
public abstract class RoutingNode(bool isCluster) : LifecycleNode(isCluster)
{
    protected override void Configure(Dictionary<string, string> settings)
    {
        base.Configure(settings);
        settings["Smtp:Bindings:0:SenderChecks"] = "Policy";
        settings["Smtp:Bindings:0:TarpitInterval"] = "00:00:00";
        settings["Smtp:Bindings:2:TarpitInterval"] = "00:00:00";
    }
}
