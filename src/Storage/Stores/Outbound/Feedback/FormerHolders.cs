using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Outbound.Feedback;

/// <summary>Finds out from the audit log who had an address, for mail that 0.7.0 has traced without an id.</summary>
internal static class FormerHolders
{
    private const int DomainRenamesMax = 10;

    /// <summary>The first change after the time $1 and the entry $2 that took the address $3 from its user.</summary>
    private const string NextChange =
        "SELECT id, action, account, changes FROM audit WHERE at >= $1 AND id > $2 "
        + "AND ((action IN ('user.rename', 'user.remove', 'user.erase') AND lower(target) = lower($3)) "
        + "OR (action IN ('domain.rename', 'domain.remove') AND lower(target) = lower($4)) "
        + "OR (action = 'directory.rename' AND replace(replace(lower(changes), lower($5) || '\"', ''), "
        + "lower($5) || ',', '') <> lower(changes))) ORDER BY at, id LIMIT 1";

    /// <summary>Returns the user who had the address at that time, or null if that user has been removed.</summary>
    public static async ValueTask<AccountRecord?> FindAsync(ISqlSession session, string address, DateTimeOffset time)
    {
        var at = address.LastIndexOf('@');
        var (localPart, domain, after) = (address[..Math.Max(at, 0)], address[(at + 1)..], 0L);
        for (var renames = 0; renames <= DomainRenamesMax; renames++)
        {
            var detail = $"\"was {System.Text.Json.JsonEncodedText.Encode($"{localPart}@{domain}")}";
            var found = await session.ListAsync(
                NextChange, static row => (row.Number(0), row.Text(1), new AccountId(row.Number(2)), row.Text(3)),
                time.ToUnixTimeMilliseconds(), after, $"{localPart}@{domain}", domain, detail).ConfigureAwait(false);
            if (found is not [var (id, action, account, changes)])
            {
                return await session.FindAccountAsync(localPart, domain).ConfigureAwait(false);
            }

            if (action != "domain.rename")
            {
                return await session.FindAccountAsync(account).ConfigureAwait(false);
            }

            domain = AuditSql.ReadChanges(changes).FirstOrDefault(static one => one.Field == "name")?.New ?? domain;
            after = id;
        }

        return null;
    }
}
