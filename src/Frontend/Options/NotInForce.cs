using System.Collections.Immutable;

namespace MailCluster.Frontend.Options;

/// <summary>A configuration key that is accepted but has no effect.</summary>
/// <param name="Key">The key as it appears in the definitions. It includes all keys below it.</param>
/// <param name="Waits">The feature or setting that the key requires.</param>
public sealed record NotInForceKey(string Key, string Waits);

/// <summary>
/// Lists the keys that are accepted but have no effect. Remove a key when its feature is implemented.
/// </summary>
public static class NotInForce
{
    public static readonly ImmutableArray<NotInForceKey> Keys = [];

    /// <summary>The keys that apply only with PostgreSQL, because a single node has no peers.</summary>
    public static readonly ImmutableArray<NotInForceKey> OfLoneNode =
    [
        new("Node.AdvertisedAddress", Cluster),
        new("Node.WarmUp", Cluster),
        new("Store.ConnectionString", Cluster),
        new("Store.ReadConnections", Cluster),
        new("Store.CommitConnections", Cluster),
        new("Cluster", Cluster),
    ];

    private const string Cluster = "Store.Kind PostgreSql";

    /// <summary>Returns null if the key has an effect with this kind of store.</summary>
    public static NotInForceKey? Find(string definition, StoreKind store) =>
        Find(Keys, definition) ?? (store == StoreKind.Sqlite ? Find(OfLoneNode, definition) : null);

    private static NotInForceKey? Find(ImmutableArray<NotInForceKey> keys, string definition) => keys.FirstOrDefault(
        entry => definition == entry.Key || definition.StartsWith(entry.Key + ".", StringComparison.Ordinal)
            || definition.StartsWith(entry.Key + "[", StringComparison.Ordinal));
}
