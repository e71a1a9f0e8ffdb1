using MailCluster.Actors.Storage;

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
            case StoreOperation.NoteTrouble { Trouble: var trouble }:
                yield return (OutboundSql.NoteTrouble,
                [
                    trouble.Domain, (long)trouble.Failures, trouble.Since.ToUnixTimeMilliseconds(),
                    trouble.NextAttempt.ToUnixTimeMilliseconds(), SpoolText.Storable(trouble.Host),
                    SpoolText.Storable(trouble.Answer),
                ]);
                break;
            case StoreOperation.ClearTrouble cleared:
                yield return (OutboundSql.ClearTrouble, [cleared.Domain]);
                break;
        }
    }
}
