using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Nodes;
using MailCluster.Cluster;
using MailCluster.Remote.Signing;

namespace MailCluster.Admin.Pools;

/// <summary>Answers which of the given source addresses this node can send from.</summary>
internal sealed class SourceAddressAnswerer(LocalAddresses addresses, OutboundOptions options) : INodeAnswerer
{
    public const string Kind = "source-addresses";

    public string Answer(string argument) => !options.IsOn ? "" : string.Join(
        ' ', argument.Split(' ').Where(text => IPAddress.TryParse(text, out var address) && addresses.Has(address)));
}

/// <summary>Finds out which nodes have the addresses of a source pool, by asking them.</summary>
/// <param name="cluster">Null on a single node.</param>
internal sealed class PoolNodes(NodeQuestions questions, TimeProvider time, ClusterNode? cluster = null) : IPoolNodes
{
    /// <summary>So many IPv6 addresses fit into one question.</summary>
    private const int AddressesPerQuestion = 96;

    /// <summary>An address that moves to another node is found there after at most this time.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(10);

    private readonly BriefCache<SourcePool, ImmutableArray<PoolNode>> _found =
        new(Storage.Stores.SourcePoolStore.AddressesMax, Lifetime, time);

    public ValueTask<ImmutableArray<PoolNode>> FindAsync(SourcePool pool, CancellationToken cancellationToken) =>
        _found.GetAsync(pool, FindOthersAsync, cancellationToken);

    /// <summary>Returns the names of the nodes that have each address, and of those that did not answer.</summary>
    /// <exception cref="Actors.Storage.StoreUnavailableException">The nodes cannot be asked.</exception>
    public async Task<(ILookup<string, string> ByAddress, string[] Silent)> AskAsync(
        IEnumerable<SourcePool> pools, CancellationToken cancellationToken)
    {
        var answers = await Task.WhenAll(
            pools.SelectMany(static pool => pool.Addresses).Select(static one => one.Address.ToString()).Distinct()
                .Chunk(AddressesPerQuestion).Select(addresses =>
                    questions.AskAsync(SourceAddressAnswerer.Kind, string.Join(' ', addresses), cancellationToken)));
        return (
            answers.SelectMany(static all => all.Answers).SelectMany(
                    static answer => answer.Text.Split(' ', StringSplitOptions.RemoveEmptyEntries),
                    static (answer, address) => (answer.Node, Address: address))
                .ToLookup(static pair => pair.Address, static pair => pair.Node),
            [.. answers.SelectMany(static all => all.Silent).Distinct()]);
    }

    private async Task<ImmutableArray<PoolNode>> FindOthersAsync(SourcePool pool)
    {
        var names = (await AskAsync([pool], CancellationToken.None)).ByAddress.SelectMany(static nodes => nodes)
            .ToHashSet();
        return
        [
            .. (await cluster!.ReadTableAsync(CancellationToken.None)).Nodes
                .Where(node => names.Contains(node.Name) && node.Peer != cluster.Member.Owners.Self)
                .Select(static node => new PoolNode(node.Name, node.Peer)),
        ];
    }
}
