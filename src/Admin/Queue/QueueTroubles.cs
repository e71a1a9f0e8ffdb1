using MailCluster.Actors.Storage;
using MailCluster.Remote;

namespace MailCluster.Frontend.Admin;

/// <summary>What happens to the mail of an unreachable domain is noted once for the domain, not in its rows.</summary>
internal sealed class QueueTroubles(IOutboundStore store, IRouteFinder routes)
{
    /// <summary>The trouble that each row waits for, by the row's id; rows that wait for none are left out.</summary>
    public async Task<Dictionary<long, DomainTrouble>> FindAsync(
        IEnumerable<SpoolRow> rows, CancellationToken cancellationToken)
    {
        var found = new Dictionary<long, DomainTrouble>();
        foreach (var domain in rows.Where(WaitsForDomain).GroupBy(static row => row.Remote!.Queue.Domain))
        {
            if (await store.FindTroubleAsync(domain.Key, cancellationToken) is { } trouble)
            {
                foreach (var row in domain)
                {
                    found[row.Id.Value] = trouble;
                }
            }
        }

        return found;
    }

    /// <summary>The row as it would be if the attempts at its domain were noted in it.</summary>
    public static SpoolRow Apply(SpoolRow row, DomainTrouble? trouble) => trouble is null ? row : row with
    {
        Attempts = row.Attempts + trouble.Failures,
        NextAttempt = row.NextAttempt > trouble.NextAttempt ? row.NextAttempt : trouble.NextAttempt,
        LastError = trouble.Host.Length > 0 ? $"{trouble.Host}: {trouble.Answer}" : trouble.Answer,
    };

    private bool WaitsForDomain(SpoolRow row) =>
        row is { IsParked: false, Remote: { IsHeld: false, HasFailed: false } remote }
        && !routes.HasOwnRoute(remote.Queue);
}
