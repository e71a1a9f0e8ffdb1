using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Maintenance.Cluster;

internal static class ClusterCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "cluster", "Shows the nodes of a cluster and drains them", Status, Drain);

    private static Command Status(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("status", "Shows the nodes with their states, leases and shards") { json };
        command.SetExamples("cluster status");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await client.GetAsync("cluster", ClusterJson.Default.ClusterView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(view, ClusterJson.Default.ClusterView);
                return;
            }

            terminal.Table(
                ["Node", "State", "Shards", "Lease", "Address", "Version", "Wire", "Incarnation", "Link"],
                [.. view.Nodes.Where(static node => !node.HasLeft).Select(Cells)],
                "The cluster has no nodes.", "Incarnation", "Wire", "Version", "Address", "Lease");
            terminal.Line(string.Create(CultureInfo.InvariantCulture,
                $"{view.Shards} shards, {view.Moving} moving, {view.Unowned} without an owner; reported by {view.Node}."));
            var left = view.Nodes.Where(static node => node.HasLeft).Select(static node => node.Name).ToList();
            if (left.Count > 0)
            {
                terminal.Line($"Drained and stopped: {string.Join(", ", left)}.");
            }
        });
    }

    private static Command Drain(Terminal terminal, AdminTarget target)
    {
        var node = new Argument<string>("node") { Description = "The node's name, from 'cluster status'" };
        var command = new Command(
            "drain", "Tells a node to hand over its shards, finish its sessions and exit") { node };
        command.SetExamples("cluster drain mx2.example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue(node);
            var view = await client.PostAsync(
                $"cluster/nodes/{AdminClient.Escape(name)}/drain", ClusterJson.Default.ClusterView, cancellationToken);
            var state = view.Nodes.FirstOrDefault(
                other => other.Name.Equals(name, StringComparison.OrdinalIgnoreCase))?.State;
            terminal.Line($"Asked {name} to drain (state: {state ?? "gone"}). "
                + "Watch its progress with 'mailcluster cluster status'.");
        });
    }

    private static string[] Cells(NodeView node) =>
    [
        node.Name,
        node.State,
        node.Shards.ToString(CultureInfo.InvariantCulture),
        node.State == "down" ? "-"
            : node.LeaseSeconds < 0 ? "expired"
            : string.Create(CultureInfo.InvariantCulture, $"{node.LeaseSeconds:0.0} s"),
        node.Address,
        node.Version,
        node.WireVersion.ToString(CultureInfo.InvariantCulture),
        node.Incarnation.ToString(CultureInfo.InvariantCulture),
        node.Link,
    ];
}
