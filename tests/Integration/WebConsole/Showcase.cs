using System.Globalization;
using System.Text;

namespace MailCluster.Integration.WebConsole;

/// <summary>Fills a node like that of a small provider, so that the pages are checked with content.</summary>
internal static class Showcase
{
    private const long MillisecondsPerHour = 3_600_000;

    public static async Task FillAsync(ConsoleTenant tenant)
    {
        ConsoleSite site = tenant.Site;
        await site.ApiAsync(HttpMethod.Patch, $"tenants/{tenant.Name}", new { maxUsers = "25", totalStorage = "20M" });
        await site.ApiAsync(HttpMethod.Post, "domains", new { name = "shop.example.test", tenant = tenant.Name });
        await site.ApiAsync(HttpMethod.Patch, $"quotas/domains/{tenant.Domain}", new { storage = "4M" });
        foreach (string name in (string[])["accounts", "customer-service.international", "reception", "warehouse"])
        {
            await site.ApiAsync(
                HttpMethod.Post, "users",
                new { address = $"{name}@{tenant.Domain}", password = ConsoleTenant.Password });
        }

        await site.ApiAsync(HttpMethod.Put, $"users/warehouse@{tenant.Domain}/suspension", new { suspended = true });
        (string, string)[] others = [("Bakery", "2"), ("Library", "50"), ("School", "none")];
        foreach ((string name, string users) in others)
        {
            ConsoleTenant other = await site.AddTenantAsync($"Example {name}", $"{name.ToLowerInvariant()}.example");
            site.Dns.AddExchanger(other.Domain, 10, "mx1.example.test");
            await site.ApiAsync(
                HttpMethod.Patch, $"tenants/{other.Name}", new { maxUsers = users, totalStorage = "5G" });
        }

        await site.ApiAsync(HttpMethod.Put, $"tenants/{tenant.Name}/trace", new { subjects = true });
        ConsoleMail.Deliver(site.Node, tenant.User, bytes: 1_500_000);
        ConsoleMail.Deliver(site.Node, $"accounts@{tenant.Domain}", "invoices@supplier.example", 3_600_000);
        ConsoleMail.Misaddress(site.Node, $"sales@{tenant.Domain}");
        site.Dns.AddExchanger(tenant.Domain, 10, "mx1.example.test");
        site.Dns.AddText(tenant.Domain, "v=spf1 include:old-provider.example -all");
        site.Sql(WeekOfActivity(
            long.Parse(site.Sql("SELECT strftime('%s', 'now') / 3600"), CultureInfo.InvariantCulture)));
    }

    /// <summary>Returns the rows that another node would have written, with more mail by day than by night.</summary>
    private static string WeekOfActivity(long lastHour)
    {
        StringBuilder sql = new("BEGIN;");
        Random random = new(31);
        for (long hour = lastHour - 167; hour <= lastHour; hour++)
        {
            double level = 1.15 - Math.Cos((hour % 24 - 2) * Math.PI / 12);
            string Lines(params (string Name, int Usual)[] counts) => string.Join(
                '\n',
                counts.Select(one => $"{one.Name}\t{(int)(one.Usual * level * (0.85 + (0.3 * random.NextDouble())))}"));

            int queue = (int)(level * random.Next(20, 60));
            sql.Append(CultureInfo.InvariantCulture, $"""
                INSERT INTO activity VALUES ({hour * MillisecondsPerHour}, 1, {hour * MillisecondsPerHour}, {queue}, 0,
                '{Lines(("delivered", 2600), ("sent", 900), ("returned", 25), ("refused", 380), ("login-failed", 40))}',
                '{Lines(("550 5.1.1 User unknown", 250), ("550 5.7.1 Unable to relay", 90), ("Failed login", 40),
                    ("Connection refused: too many from one address", 22), ("452 4.2.2 Mailbox full", 9))}',
                '{Lines(("192.0.2.25", 420), ("2001:db8:4860::1a", 310), ("198.51.100.7", 150), ("203.0.113.90", 60))}',
                '{Lines(("203.0.113.90", 170), ("198.51.100.201", 45), ("192.0.2.25", 12))}');
                """);
        }

        return sql.Append("COMMIT;").ToString();
    }
}
