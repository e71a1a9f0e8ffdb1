using MailCluster.Actors.Sending;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Admin.Outbound.SendingLimits;

/// <summary>Tells a tenant where its default for a sending limit does not apply.</summary>
internal sealed class SendingWarnings(UserLimitSearch search)
{
    /// <param name="values">The values just stored for the tenant, by name. Only the tenant's own ones count.</param>
    public async Task WarnOfExceptionsAsync(
        Caller caller, TenantId tenant, IReadOnlyDictionary<string, string?> values, CancellationToken cancel)
    {
        foreach (var setting in SendingSetting.All.Where(static setting => setting.Levels.Contains(SendingLevel.User)))
        {
            if (values.GetValueOrDefault(setting.TenantsName) is not { } byDefault)
            {
                continue;
            }

            var names = NamesAbove(byDefault, setting, await search.FindAsync(tenant, setting, cancel));
            if (names.Length > 0)
            {
                caller.Warn($"{setting.Label()}: the host's higher limit stays in force for {NameList.Write(names)}. "
                    + "Lower it for each of these users.");
            }
        }
    }

    private static string[] NamesAbove(string byDefault, SendingSetting setting, IEnumerable<UserLimit> users)
    {
        var names =
            from user in users
            let inForce = setting.Resolve(user.Layer)
            where !inForce.IsTenants && SendingSetting.Exceeds(inForce.Text, byDefault)
            let limit = inForce.Text == SendingSetting.None ? "no limit" : inForce.Text
            select $"{user.Address} ({limit})";
        return [.. names.Order(StringComparer.Ordinal).Take(NameList.RowsToRead)];
    }
}
