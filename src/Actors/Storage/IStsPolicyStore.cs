namespace MailCluster.Actors.Storage;

/// <param name="Id">The id in the domain's TXT record when the policy was fetched.</param>
/// <param name="Text">The policy in the form of RFC 8461 §3.2.</param>
public sealed record StoredStsPolicy(string Domain, string Id, string Text, DateTimeOffset Fetched);

/// <summary>
/// Stores MTA-STS policies for all nodes, so that they survive restarts and a domain's move to another node.
/// </summary>
/// <exception cref="StoreUnavailableException">Thrown by any method if the store is unavailable.</exception>
public interface IStsPolicyStore
{
    /// <summary>Returns the most recently saved policy, even if it has expired, or null if there is none.</summary>
    ValueTask<StoredStsPolicy?> FindAsync(string domain, CancellationToken cancellationToken);

    /// <summary>Replaces the domain's policy.</summary>
    /// <param name="policiesMax">Beyond this number, the policies that were fetched longest ago are removed.</param>
    Task SaveAsync(StoredStsPolicy policy, int policiesMax, CancellationToken cancellationToken);
}
