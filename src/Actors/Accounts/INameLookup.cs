using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Accounts;

/// <summary>Why names are looked up, which decides what is read along with their accounts.</summary>
internal enum NameUse
{
    Directory,
    Login,
    Delivery,

    /// <summary>The delivery of mail that has been accepted already.</summary>
    Spool,
}

/// <summary>Reads names as a set, for a store where each query costs a round trip.</summary>
internal interface INameLookup
{
    /// <summary>Returns false if a delivery to the account would need further reads.</summary>
    bool IsCached(AccountRecord account);

    /// <summary>Reads the names and their domains, and fills the other caches that this use needs.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    ValueTask<NameSet> ReadAsync(IReadOnlyCollection<AddressName> names, NameUse use, CancellationToken stop);
}

/// <summary>
/// The names and domains of one read, including those that do not exist. Its reader keeps it, because a concurrent
/// change can keep it out of the cache.
/// </summary>
internal sealed record NameSet(Dictionary<AddressName, NameEntry> Names, Dictionary<string, DomainRecord?> Domains);
