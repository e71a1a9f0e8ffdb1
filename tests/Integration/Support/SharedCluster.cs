using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>One cluster for the tests of a class that neither stop nor reconfigure a node.</summary>
public sealed class SharedCluster : IDisposable
{
    public const int Nodes = 3;
    private const int Users = 25;

    private readonly Lazy<NodeCluster> _cluster = new(() => NodeCluster.Start(Nodes, Users));
    private int _taken;

    internal NodeCluster Cluster => _cluster.Value;

    /// <summary>Returns the numbers of users that no other test has used.</summary>
    public IEnumerable<int> TakeUsers(int count)
    {
        _taken += count;
        Assert.InRange(_taken, count, Users);
        return Enumerable.Range(_taken - count + 1, count);
    }

    public void Dispose()
    {
        if (_cluster.IsValueCreated)
        {
            _cluster.Value.Dispose();
        }
    }
}
