using System.Text.Json.Nodes;
using MailCluster.Integration.Calendars;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>
/// One cluster for the tests that neither stop nor reconfigure a node. Its collection runs like <see cref="Serial"/>.
/// </summary>
[CollectionDefinition(nameof(SharedCluster), DisableParallelization = true)]
public sealed class SharedCluster : ICollectionFixture<SharedCluster>, IDisposable
{
    public const int Nodes = 3;
    private const int Users = 60;

    private readonly Lazy<NodeCluster> _cluster;
    private int _taken;

    public SharedCluster() => _cluster = new(Start);

    /// <summary>The directory with the nodes' certificate, for <see cref="CalendarClients"/>.</summary>
    internal Workplace Files { get; } = new();

    internal NodeCluster Cluster => _cluster.Value;

    /// <summary>Returns the numbers of users that no other test has used.</summary>
    public IEnumerable<int> TakeUsers(int count)
    {
        _taken += count;
        Assert.InRange(_taken, count, Users);
        return Enumerable.Range(_taken - count + 1, count);
    }

    public int TakeUser() => TakeUsers(1).Single();

    public void Dispose()
    {
        if (_cluster.IsValueCreated)
        {
            _cluster.Value.Dispose();
        }

        Files.Dispose();
    }

    private NodeCluster Start()
    {
        CalendarClients.MakeCertificate(Files);
        return NodeCluster.Start(Nodes, Users, isLoopback: true, configure: settings =>
        {
            settings.IsOfFixture = true;
            ImapNode.Configure(settings);
            CalendarClients.Configure(settings, Files);
            settings.Root["Jmap"] = new JsonObject { ["Enabled"] = true };
        });
    }
}
