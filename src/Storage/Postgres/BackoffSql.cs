using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// SQL that records and clears delivery failures of remote domains. These statements are rare, so they are not
/// prepared.
/// </summary>
internal static class BackoffSql
{
    public static IEnumerable<(string Sql, object[] Values)> Of(StoreOperation operation)
    {
        switch (operation)
        {
            case StoreOperation.NoteTrouble { Trouble: var failure }:
                yield return (OutboundSql.NoteTrouble,
                [
                    failure.Domain, (long)failure.Failures, failure.Since.ToUnixTimeMilliseconds(),
                    failure.NextAttempt.ToUnixTimeMilliseconds(), SpoolText.Storable(failure.Host),
                    SpoolText.Storable(failure.Answer),
                ]);
                break;
            case StoreOperation.ClearTrouble cleared:
                yield return (OutboundSql.ClearTrouble, [cleared.Domain]);
                break;
        }
    }
}
