namespace MailCluster.Actors.Storage;

/// <param name="Id">The id in the domain's TXT record when the policy was fetched.</param>
/// <param name="Text">The policy in the form of RFC 8461 §3.2.</param>
public sealed record StoredStsPolicy(string Domain, string Id, string Text, DateTimeOffset Fetched);

/// <summary>Keeps MTA-STS policies for all nodes, so that they outlive restarts and moves of a domain's home.</summary>
/// <exception cref="StoreUnavailableException">From every task: the store cannot be asked.</exception>
public interface IStsPolicyStore
{
    /// <summary>The policy that was saved last, even if it has expired; null: there is none.</summary>
    ValueTask<StoredStsPolicy?> FindAsync(string domain, CancellationToken cancellationToken);

    /// <summary>Replaces the domain's policy.</summary>
    /// <param name="policiesMax">Beyond this number, the policies that were fetched longest ago are removed.</param>
    Task SaveAsync(StoredStsPolicy policy, int policiesMax, CancellationToken cancellationToken);
}
