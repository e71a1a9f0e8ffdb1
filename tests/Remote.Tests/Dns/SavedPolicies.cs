using System.Collections.Concurrent;
using MailCluster.Actors.Storage;

namespace MailCluster.Remote.Tests.Dns;

/// <summary>An in-memory store of MTA-STS policies.</summary>
internal sealed class SavedPolicies : IStsPolicyStore
{
    private readonly ConcurrentDictionary<string, StoredStsPolicy> _policies = new();

    public bool IsUnavailable { get; set; }

    /// <summary>Reads wait for this task.</summary>
    public Task Delay { get; set; } = Task.CompletedTask;

    public int Reads { get; set; }

    public async ValueTask<StoredStsPolicy?> FindAsync(string domain, CancellationToken cancellationToken)
    {
        Reads++;
        await Delay;
        return IsUnavailable ? throw new StoreUnavailableException("Away.") : _policies.GetValueOrDefault(domain);
    }

    public Task SaveAsync(StoredStsPolicy policy, int policiesMax, CancellationToken cancellationToken)
    {
        _policies[policy.Domain] = IsUnavailable ? throw new StoreUnavailableException("Away.") : policy;
        return Task.CompletedTask;
    }
}
