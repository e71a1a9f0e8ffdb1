using System.Text;
using System.Text.Json;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>Tests the trace by message, and its subjects, with real mail.</summary>
[Trait("Group", "console")]
public sealed class ConsoleTraceTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    private static readonly string[] s_blocked = ["bulk.example"];

    [Fact]
    public async Task A_message_is_one_row_that_says_which_copies_were_quarantined_and_discarded()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        await RecordSubjectsAsync(tenant, true);
        await site.ApiAsync(HttpMethod.Put, $"tenants/{tenant.Name}/quarantine", new { enabled = true });
        await site.ApiAsync(
            HttpMethod.Post, $"users/{tenant.User}/senders", new { action = "block", senders = s_blocked });
        await DiscardAllAsync(tenant.Colleague);
        using Dialogue smtp = Dialogue.Smtp(site.Node.Smtp);

        Send(smtp, "a@mailer.example", "Offer", tenant.User, tenant.Colleague, $"postmaster@{tenant.Domain}");

        string search = $"tenant={tenant.Name}";
        Until.True(() => Outcomes(search) == "alice quarantined, bob discarded, postmaster delivered", "it is sorted");
        JsonElement entry = (await site.ApiAsync($"quarantine?{search}")).GetProperty("items")[0];
        await site.ApiAsync(HttpMethod.Post, $"quarantine/{entry.GetProperty("id")}/release");
        Until.True(() => Outcomes($"recipient={tenant.User}") == "alice delivered", "the release is traced");
        Assert.Contains(
            $"{tenant.Colleague},,discarded,Offer,",
            site.Node.Admin("trace", "--messages", "--from", "mailer.example", "--to", tenant.Colleague, "--csv"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Mail_to_an_alias_is_junk_only_for_the_members_who_block_its_author()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        string[] targets = [tenant.User, tenant.Colleague, $"postmaster@{tenant.Domain}"];
        await site.ApiAsync(HttpMethod.Post, "aliases", new { address = $"all@{tenant.Domain}", targets });
        foreach (string user in targets[..2])
        {
            await site.ApiAsync(
                HttpMethod.Post, $"users/{user}/senders", new { action = "block", senders = s_blocked });
        }

        using Dialogue smtp = Dialogue.Smtp(site.Node.Smtp);
        Send(smtp, "a@mailer.example", "Offer", $"all@{tenant.Domain}");

        Until.True(() => Outcomes($"tenant={tenant.Name}") == "all delivered, all junk, all junk", "it is sorted");
        Assert.Equal("all junk", Outcomes($"recipient={tenant.Colleague}"));
    }

    [Fact]
    public async Task Sender_and_recipient_must_both_match_and_pages_repeat_no_message()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        string alias = $"info@{tenant.Domain}";
        await site.ApiAsync(HttpMethod.Post, "aliases", new { address = alias, targets = (string[])[tenant.User] });
        string[] wanted =
            [.. ((string[])[tenant.User, alias, tenant.User]).Select(to => ConsoleMail.Deliver(site.Node, to))];
        ConsoleMail.Deliver(site.Node, tenant.Colleague);
        ConsoleMail.Deliver(site.Node, tenant.User, "other@shop.example");
        string path = $"trace/messages?sender=Orders@shop.example&recipient={tenant.User}&limit=2";

        JsonElement first = await site.ApiAsync(path);
        ConsoleMail.Deliver(site.Node, tenant.User);
        JsonElement second = await site.ApiAsync($"{path}&after={first.GetProperty("next")}");

        Assert.Equal(
            Enumerable.Reverse(wanted),
            Items(first).Concat(Items(second)).Select(message => message.GetProperty("id").ToString()));
        Assert.Null(second.GetProperty("next").GetString());
    }

    [Fact]
    public async Task A_subject_is_shown_only_to_administrators_of_a_tenant_that_records_subjects()
    {
        (ConsoleTenant recording, ConsoleTenant other) = (await site.AddTenantAsync(), await site.AddTenantAsync());
        using Dialogue smtp = Dialogue.Smtp(site.Node.Smtp);
        Send(smtp, "a@shop.example", "Too early", recording.User);
        site.Node.Admin("tenant", "trace-subjects", recording.Name, "on");

        Send(smtp, "a@far.test", $"=?utf-8?Q?Gr=C3=BC=C3=9Fe?=\r\n {ConsoleSite.Markup}", recording.User, other.User);

        Answer page = await TraceAsync(recording, Who.Admin);
        Assert.Contains($"Grüße {ConsoleSite.Markup}", page.Text, StringComparison.Ordinal);
        Assert.DoesNotMatch($"<img/|Too early|{other.Domain}", page.Html);
        await RecordSubjectsAsync(other, true);
        Assert.DoesNotContain("Grüße", (await TraceAsync(other, Who.Admin)).Text, StringComparison.Ordinal);
        Assert.DoesNotContain("Grüße", (await TraceAsync(recording, Who.HelpDesk)).Text, StringComparison.Ordinal);
        await RecordSubjectsAsync(recording, false);
        Assert.DoesNotContain("Grüße", (await TraceAsync(recording, Who.Host)).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_sending_tenant_does_not_learn_that_another_tenant_discarded_its_mail()
    {
        (ConsoleTenant sender, ConsoleTenant other) = (await site.AddTenantAsync(), await site.AddTenantAsync());
        await DiscardAllAsync(other.User);
        using Dialogue smtp = Dialogue.Smtp(site.Node.Endpoint("submissions"), tls: true);
        byte[] login = Encoding.UTF8.GetBytes($"\0{sender.User}\0{ConsoleTenant.Password}");
        smtp.Ask($"AUTH PLAIN {Convert.ToBase64String(login)}", "235");

        Send(smtp, sender.User, "Hello", other.User);

        Until.True(() => Outcomes($"recipient={other.User}") == "alice discarded", "the script has run");
        string page = (await TraceAsync(sender, Who.Admin)).Text;
        Assert.Matches($@"Sent\s*</span>\s*{other.User}", page);
        Assert.DoesNotContain("discard", page, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task The_sending_tenant_does_not_learn_where_another_tenant_forwards_its_mail()
    {
        (ConsoleTenant sender, ConsoleTenant other) = (await site.AddTenantAsync(), await site.AddTenantAsync());
        site.Node.Admin("user", "forward", other.User, "private@far.test");
        using Dialogue smtp = Dialogue.Smtp(site.Node.Endpoint("submissions"), tls: true);
        byte[] login = Encoding.UTF8.GetBytes($"\0{sender.User}\0{ConsoleTenant.Password}");
        smtp.Ask($"AUTH PLAIN {Convert.ToBase64String(login)}", "235");

        Send(smtp, sender.User, "Hello", other.User);

        Until.True(
            () => site.Node.Admin("trace", "--address", other.User, "--csv")
                .Contains("private@far.test", StringComparison.Ordinal),
            "the forward is traced");
        Assert.Contains("private@far.test", (await TraceAsync(other, Who.Admin)).Text, StringComparison.Ordinal);
        using ConsoleClient admin = await ConsoleClient.OfAsync(sender, Who.Admin);
        foreach (string path in (string[])["/trace?q={domain}", "/trace/events?q={domain}"])
        {
            string page = (await admin.GetAsync(sender.Fill(path))).Text;
            Assert.Contains(other.User, page, StringComparison.Ordinal);
            Assert.DoesNotContain("far.test", page, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_old_link_to_one_kind_of_event_leads_to_the_list_of_events()
    {
        using ConsoleClient admin = await ConsoleClient.OfAsync(await site.AddTenantAsync(), Who.Admin);

        Answer answer = await admin.GetAsync("/trace?event=login-failed&hours=1");

        Assert.Equal("/console/trace/events?event=login-failed&hours=1", answer.Location);
    }

    private static void Send(Dialogue smtp, string from, string subject, params string[] recipients)
    {
        smtp.Ask($"MAIL FROM:<{from}>", "250");
        Array.ForEach(recipients, to => smtp.Ask($"RCPT TO:<{to}>", "250"));
        smtp.Ask("DATA", "354");
        string author = from.Replace("mailer", "bulk", StringComparison.Ordinal);
        smtp.Ask($"From: {author}\r\nSubject: {subject}\r\n\r\nText\r\n.", "250");
    }

    private static JsonElement[] Items(JsonElement page) => [.. page.GetProperty("items").EnumerateArray()];

    private static async Task<Answer> TraceAsync(ConsoleTenant tenant, Who who)
    {
        using ConsoleClient client = await ConsoleClient.OfAsync(tenant, who);
        Answer page = await client.GetAsync(tenant.Fill("/trace?q={domain}"));
        Assert.Contains(tenant.User, page.Text, StringComparison.Ordinal);
        return page;
    }

    private string Outcomes(string search) => string.Join(
        ", ",
        Assert.Single(Items(site.ApiAsync($"trace/messages?{search}").GetAwaiter().GetResult()))
            .GetProperty("recipients").EnumerateArray()
            .Select(to => $"{to.GetProperty("recipient").ToString().Split('@')[0]} {to.GetProperty("outcome")}")
            .Order(StringComparer.Ordinal));

    private Task<JsonElement> RecordSubjectsAsync(ConsoleTenant tenant, bool subjects) =>
        site.ApiAsync(HttpMethod.Put, $"tenants/{tenant.Name}/trace", new { subjects });

    private Task<JsonElement> DiscardAllAsync(string user) =>
        site.ApiAsync(HttpMethod.Put, $"users/{user}/sieve/all", new { content = "discard;", activate = true });
}
