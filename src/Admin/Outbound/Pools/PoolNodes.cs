using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Operations;
using MailCluster.Cluster;
using MailCluster.Remote.Signing;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Admin.Outbound.Pools;

/// <summary>Answers which of the given source addresses this node can send from.</summary>
internal sealed class SourceAddressAnswerer(LocalAddresses addresses, OutboundOptions options) : INodeAnswerer
{
    public const string Kind = "source-addresses";

    public string Answer(string argument) => !options.IsOn ? "" : string.Join(
        ' ', argument.Split(' ').Where(text => IPAddress.TryParse(text, out var address) && addresses.Has(address)));
}

/// <summary>Finds out which nodes have the addresses of a source pool.</summary>
/// <param name="cluster">Null on a single node.</param>
internal sealed class PoolNodes(
    NodeQuestions questions, SendingPolicy policy, TimeProvider time, ClusterNode? cluster = null) : IPoolNodes
{
    /// <summary>So many IPv6 addresses fit into one question.</summary>
    private const int AddressesPerQuestion = 96;

    private readonly BriefCache<bool, Reported?> _reported = new(1, TimeSpan.FromSeconds(2), time);

    private readonly BriefCache<SourcePool, ImmutableArray<PoolNode>> _answered =
        new(SourcePoolStore.AddressesMax, TimeSpan.FromSeconds(10), time);

    /// <summary>Returns the addresses of all pools, and a digest that changes with them.</summary>
    public static (string[] Addresses, string Digest) AddressesOf(SendingRules rules)
    {
        string[] addresses = [.. AddressesOf(rules.Pools.Values).Order(StringComparer.Ordinal)];
        return (addresses, Convert.ToHexString(SHA256.HashData(Encoding.ASCII.GetBytes(string.Join(' ', addresses)))));
    }

    /// <remarks>The nodes are asked only while a report is missing, or older than a change of the pools.</remarks>
    public async ValueTask<ImmutableArray<PoolNode>> FindAsync(SourcePool pool, CancellationToken cancellationToken)
    {
        string[] addresses = [.. AddressesOf([pool])];
        var reported = await _reported.GetAsync(true, _ => ReadReportsAsync(), cancellationToken);
        if (reported is not null && reported.Tried.IsSupersetOf(addresses))
        {
            return [.. addresses.SelectMany(address => reported.ByAddress[address]).Distinct()];
        }

        return await _answered.GetAsync(pool, FindOthersAsync, cancellationToken);
    }

    /// <summary>Returns the names of the nodes that have each address, and of those that did not answer.</summary>
    /// <exception cref="Actors.Storage.StoreUnavailableException">The nodes cannot be asked.</exception>
    public async Task<(ILookup<string, string> ByAddress, string[] Silent)> AskAsync(
        IEnumerable<SourcePool> pools, CancellationToken cancellationToken)
    {
        var answers = await Task.WhenAll(AddressesOf(pools).Chunk(AddressesPerQuestion).Select(addresses =>
            questions.AskAsync(SourceAddressAnswerer.Kind, string.Join(' ', addresses), cancellationToken)));
        return (
            answers.SelectMany(static all => all.Answers).SelectMany(
                    static answer => answer.Text.Split(' ', StringSplitOptions.RemoveEmptyEntries),
                    static (answer, address) => (answer.Node, Address: address))
                .ToLookup(static pair => pair.Address, static pair => pair.Node),
            [.. answers.SelectMany(static all => all.Silent).Distinct()]);
    }

    private static IEnumerable<string> AddressesOf(IEnumerable<SourcePool> pools) =>
        pools.SelectMany(static pool => pool.Addresses).Select(static one => one.Address.ToString()).Distinct();

    /// <summary>Returns null unless every other node has reported on the current pools.</summary>
    private async Task<Reported?> ReadReportsAsync()
    {
        var (addresses, digest) = AddressesOf(await policy.GetAsync(default));
        List<(string Address, PoolNode Node)> found = [];
        foreach (var node in await cluster!.Mail.Reports.ListOthersAsync(CancellationToken.None))
        {
            if (node.Report is not { } report || (report.PoolsDigest is not null && report.PoolsDigest != digest))
            {
                return null;
            }

            var owner = new PoolNode(node.Name, node.Peer);
            found.AddRange(report.SourceAddresses.Split(' ').Select(address => (address, owner)));
        }

        return new([.. addresses], found.ToLookup(static one => one.Address, static one => one.Node));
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

    private sealed record Reported(HashSet<string> Tried, ILookup<string, PoolNode> ByAddress);
}
