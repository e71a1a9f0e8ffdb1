using System.Globalization;
using System.Net;
using MailCluster.Actors.Limits;
using MailCluster.Integration.Support;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Kills one of three nodes while a client address is at its limit (invariant I6, decision 17).</summary>
[Collection(nameof(Alone))]
[Trait("Group", "cluster")]
public sealed class ClusterLimitTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private const int Limit = 20;

    private readonly List<Dialogue> _admitted = [];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void With_Refuse_the_limit_is_exact_during_a_takeover(bool killsOwner) => AtLimit("Refuse", cluster =>
    {
        int killed = killsOwner ? OwnerOfClient(cluster) : NodeAfter(OwnerOfClient(cluster));
        Kill(cluster, killed);
        Until.True(() => cluster.StateOf(killed, via: NodeAfter(killed)) == "down", "its lease has ended");
        Until.True(() =>
        {
            Fill(cluster, Limit);
            return _admitted.Count == Limit;
        }, "the dead node's permits are back");
        Assert.Equal(Limit, _admitted.Count(dialogue => !IsGone(dialogue)));
    });

    [Fact]
    public void With_CountLocally_the_excess_is_bounded_and_counted_and_ends() => AtLimit("CountLocally", cluster =>
    {
        int owner = OwnerOfClient(cluster);
        int[] survivors = [.. Enumerable.Range(1, Nodes).Where(node => node != owner)];
        Kill(cluster, owner);

        // The owner's last refusals stay cached for a second.
        Until.True(() =>
        {
            Fill(cluster, survivors.Length * Limit);
            return _admitted.Count > Limit;
        }, "each node counts its own clients");
        Assert.InRange(_admitted.Count, Limit + 1, Limit + Unasked());

        cluster.WaitUntilBalanced(via: survivors[0]);
        Until.True(() =>
        {
            int before = Unasked();
            CloseAll();
            Fill(cluster, survivors.Length * Limit);
            return _admitted.Count >= Limit && Unasked() == before;
        }, "the new owner admits all connections");
        Fill(cluster, Limit);
        Assert.Equal(Limit, _admitted.Count);

        int Unasked() => survivors.Sum(node => AdmittedUnasked(cluster[node]));
    }, Lease.Default);

    private static int NodeAfter(int node) => (node % Nodes) + 1;

    /// <summary>Returns the node that counts this test's connections. They come from the database's address.</summary>
    private static int OwnerOfClient(NodeCluster cluster)
    {
        SourceKey client = SourceKey.Of(IPAddress.Parse(cluster.Network.Database).GetAddressBytes());
        return cluster.OwnerOf(SourceLimits.ShardOf(client));
    }

    private static int AdmittedUnasked(Node node) => Tool.Run("curl", "-sS", $"{node.Http}metrics").Split('\n')
        .Where(line => line.StartsWith("mailcluster_limits_admitted_unasked_total", StringComparison.Ordinal))
        .Sum(line => int.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture));

    private static bool IsGone(Dialogue dialogue)
    {
        try
        {
            return !dialogue.Ask("NOOP").StartsWith("250", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            dialogue.Dispose();
            return true;
        }
    }

    private void AtLimit(string whenUnreachable, Action<NodeCluster> check, Lease lease = Lease.Short)
    {
        using NodeCluster cluster = NodeCluster.Start(Nodes, 1, settings =>
        {
            settings.Gateway["MaxInboundConnectionPerSource"] = Limit;
            settings.Gateway["WhenLimitHomeUnreachable"] = whenUnreachable;
        }, lease: lease);
        try
        {
            Fill(cluster, Limit);
            check(cluster);
        }
        catch
        {
            Say(cluster);
            throw;
        }
        finally
        {
            CloseAll();
        }
    }

    private void Kill(NodeCluster cluster, int node)
    {
        cluster.Kill(node);
        _admitted.RemoveAll(IsGone);
    }

    private void CloseAll()
    {
        _admitted.ForEach(dialogue => dialogue.Dispose());
        _admitted.Clear();
    }

    /// <summary>Opens 64 connections from one address across all nodes, and keeps those that are greeted.</summary>
    private void Fill(NodeCluster cluster, int limit)
    {
        for (int client = 0; client < 64; client++)
        {
            Node? node = cluster.Any(client);
            Dialogue dialogue = Dialogue.Connect(node!.Smtp);
            if (dialogue.ReadReply().StartsWith("220", StringComparison.Ordinal))
            {
                _admitted.Add(dialogue);
                Assert.True(_admitted.Count <= limit, $"{_admitted.Count} are admitted");
            }
            else
            {
                dialogue.Dispose();
            }
        }
    }

    /// <summary>Prints each running node's view of the cluster, to help diagnose a failure.</summary>
    private void Say(NodeCluster cluster)
    {
        for (int node = 1; node <= cluster.Count; node++)
        {
            if (!cluster[node].HasExited)
            {
                output.WriteLine($"node{node}:");
                output.WriteLine(string.Join('\n', cluster[node].LogForFailure().Split('\n')
                    .Where(line => line.Contains("\"Cluster\"", StringComparison.Ordinal)
                        || line.Contains("Limits", StringComparison.Ordinal)
                        || line.Contains("Links", StringComparison.Ordinal)
                        || line.Contains("\"Store\"", StringComparison.Ordinal)).TakeLast(40)));
            }
        }
    }
}
