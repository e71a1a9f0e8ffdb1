using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores.Terms;
using static System.FormattableString;

namespace MailCluster.Admin.Terms.Quotas;

/// <summary>Tells the host where its default retention time does not apply.</summary>
internal static class RetentionWarnings
{
    public static string Days(PartyValue time) => time.Limit.Value is { } days ? Invariant($"{days} days") : "none";

    /// <param name="level">The level of the default.</param>
    public static void Warn(Caller caller, OwnRetentions own, LimitLevel level)
    {
        var longer = NamesOf(own.Longer);
        if (longer.Length > 0)
        {
            caller.Warn($"The tenant's longer retention times stay in force for {NameList.Write(longer)}. "
                + "To shorten them, see \"mailcluster quota enforce\".");
        }

        var below = own.All.Where(row => row.Time.Level != level && row.Enforced.Party == Party.Tenant);
        var shorter = NamesOf(below);
        if (shorter.Length > 0)
        {
            caller.Warn($"The tenant's shorter retention times stay in force for {NameList.Write(shorter)}, because "
                + "the stricter value applies.");
        }
    }

    private static string[] NamesOf(IEnumerable<OwnRetention> rows) =>
        [.. rows.Take(NameList.RowsToRead).Select(static row => $"{row.Name} ({Days(row.Time.InForce)})")];
}
