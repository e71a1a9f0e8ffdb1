using System.Text.Json;
using MailCluster.Integration.Support;

namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    private static readonly string[] s_blocked = ["bulk.example"];
    private static readonly string[] s_relayHosts = ["old.relay.test"];

    private static PageRow[] PolicyPages =>
    [
        new("/junk-control", Who.HostStaff),
        new("/junk-control?q=192.0.2.1", Who.HostStaff) { IsShown = false },
        new("/tenant/senders?tenant={tenant}", Who.Staff,
            new FormRow("add", Who.Admins, "senders=news@shop.example%0D%0A*.shop.example&verdict=allow"),
            new FormRow("remove", Who.Admins, "sender=bulk.example"))
        {
            Prepare = static tenant => BlockAsync(tenant, $"tenants/{Uri.EscapeDataString(tenant.Name)}"),
        },
        new("/user/senders?address={user}", Who.LoggedIn,
            new FormRow("add", Who.Owners, "senders=news@shop.example&verdict=allow"),
            new FormRow("remove", Who.Owners, "sender=bulk.example"))
        {
            Prepare = static tenant => BlockAsync(tenant, $"users/{tenant.User}"),
        },
        new("/tenant/quarantine?tenant={tenant}", Who.Staff, new FormRow("save", Who.Admins, "enabled=on&keep=7d")),
        new("/tenant/junk-learning?tenant={tenant}", Who.Staff, new FormRow("save", Who.Admins, "enabled=on")),
        new("/user/quarantine?address={user}", Who.Owners, new FormRow("release", Who.Owners, "id={quarantined}"))
        {
            Prepare = QuarantineAsync,
        },
        new("/domain/reports?domain={domain}", Who.Staff) { Prepare = SendReportAsync },
        new("/complaints", Who.Staff, new FormRow("release", Who.Host, "address={user}") { Status = 409 }),
        new("/webhooks", Who.Admins,
            new FormRow("add", Who.Admins, "url=https%3A%2F%2Fhook.example%2F&mail.held=on&tenant={tenant}"))
        {
            Prepare = AddWebhookAsync,
        },
        new("/webhook?id={webhook}", Who.Admins,
            new FormRow("test", Who.Admins), new FormRow("switch", Who.Admins, "enabled=on"),
            new FormRow("rotate", Who.Admins), new FormRow("remove", Who.Admins)) { Prepare = AddWebhookAsync },
        new("/quarantine", Who.Admins) { Prepare = QuarantineAsync },
        new("/quarantine/message?id={quarantined}", Who.Admins,
            new FormRow("release", Who.Admins), new FormRow("remove", Who.Admins))
        {
            Prepare = QuarantineAsync,
        },
        new("/domain/relay?domain={domain}", Who.Staff,
            new FormRow("save", Who.Admins, "hosts=older.relay.test:2525&tls=required"),
            new FormRow("test", Who.Admins, "recipient=carol"), new FormRow("remove", Who.Admins))
        {
            Prepare = static tenant => tenant.Site.ApiAsync(
                HttpMethod.Put, $"domains/{tenant.Domain}/relay", new { hosts = s_relayHosts }),
        },
    ];

    private static Task<JsonElement> BlockAsync(ConsoleTenant tenant, string owner) =>
        tenant.Site.ApiAsync(HttpMethod.Post, $"{owner}/senders", new { action = "block", senders = s_blocked });

    /// <summary>Sends a message whose author one of its two recipients has blocked.</summary>
    private static async Task QuarantineAsync(ConsoleTenant tenant)
    {
        string name = Uri.EscapeDataString(tenant.Name);
        await tenant.Site.ApiAsync(HttpMethod.Put, $"tenants/{name}/quarantine", new { enabled = true });
        await BlockAsync(tenant, $"users/{tenant.User}");
        using Dialogue smtp = Dialogue.Smtp(tenant.Site.Node.Smtp);
        smtp.Ask("MAIL FROM:<bounces@mailer.example>", "250");
        smtp.Ask($"RCPT TO:<{tenant.User}>", "250");
        smtp.Ask($"RCPT TO:<postmaster@{tenant.Domain}>", "250");
        smtp.Ask("DATA", "354");
        smtp.Ask($"From: Offers <offers@bulk.example>\r\nSubject: You won {ConsoleSite.Markup}\r\n\r\nBuy\r\n.", "250");
        JsonElement found = await tenant.Site.ApiAsync($"quarantine?tenant={name}");
        tenant.Values["quarantined"] = found.GetProperty("items")[0].GetProperty("id").GetString()!;
    }

    private static Task SendReportAsync(ConsoleTenant tenant)
    {
        using Dialogue smtp = Dialogue.Smtp(tenant.Site.Node.Smtp);
        foreach (int age in (int[])[1, 2, 5])
        {
            smtp.Ask("MAIL FROM:<reports@receiver.example>", "250");
            smtp.Ask($"RCPT TO:<mail-reports@{tenant.Domain}>", "250");
            smtp.Ask("DATA", "354");
            smtp.Send(FormattableString.Invariant($"""
                From: reports@receiver.example

                <feedback><report_metadata><org_name>Receiver &lt;b&gt;</org_name><date_range>
                <begin>{TimeProvider.System.GetUtcNow().AddDays(-age).ToUnixTimeSeconds()}</begin></date_range>
                </report_metadata><policy_published><domain>{tenant.Domain}</domain></policy_published>
                {Record("192.0.2.1", 40 * age, "pass")}
                {Record("198.51.100.7", 9, "fail")}</feedback>

                """).ReplaceLineEndings("\r\n"));
            smtp.Ask(".", "250");
        }

        return Task.CompletedTask;

        static string Record(string source, int count, string result) => FormattableString.Invariant($"""
            <record><row><source_ip>{source}</source_ip><count>{count}</count>
            <policy_evaluated><dkim>{result}</dkim></policy_evaluated></row></record>
            """);
    }

    private static async Task AddWebhookAsync(ConsoleTenant tenant)
    {
        JsonElement added = await tenant.Site.ApiAsync(
            HttpMethod.Post, "webhooks", new { url = "https://billing.example/mail", tenant = tenant.Name });
        string id = tenant.Values["webhook"] = added.GetProperty("id").GetString()!;
        await tenant.Site.ApiAsync(HttpMethod.Post, $"webhooks/{id}/test", new { });
    }
}
