using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Outbound.Pools;

internal sealed record NewPoolAddress(
    [property: Description("An IPv4 or IPv6 address of a node")] string Address,
    [property: Description("The name that is sent in EHLO from this address")] string HeloName);

internal sealed record NewPool(IReadOnlyList<NewPoolAddress> Addresses)
{
    /// <summary>Reads entries of the form ADDRESS=NAME. White space may stand for the "=".</summary>
    public static NewPool Parse(IEnumerable<string> entries) => new(
    [
        .. entries.Select(static entry => entry.Split(
                ['=', ' ', '\t'], 2, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            .Select(static parts =>
                new NewPoolAddress(parts.FirstOrDefault(""), parts.Skip(1).FirstOrDefault("").TrimStart('=', ' '))),
    ]);
}

internal sealed record PoolAddressView(
    string Address, string HeloName,
    [property: Description("The running nodes that can send from this address")] IReadOnlyList<string> Nodes);

internal sealed record PoolView(
    string Name, IReadOnlyList<PoolAddressView> Addresses,
    [property: Description("The first 20 assignments, such as \"tenant acme\"")] IReadOnlyList<string> UsedBy,
    int Assignments,
    [property: Description("Says which addresses no node has, or null if all are usable")] string? Problem)
{
    public string UsersText() => Assignments == 0 ? "nobody"
        : string.Join(", ", UsedBy) + (Assignments > UsedBy.Count ? $" and {Assignments - UsedBy.Count} more" : "");
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewPool))]
[JsonSerializable(typeof(Page<PoolView>))]
internal sealed partial class PoolJson : JsonSerializerContext;
