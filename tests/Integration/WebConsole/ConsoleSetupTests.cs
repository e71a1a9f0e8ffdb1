using System.Net;
using System.Text.Json;
using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>Plays new customers on the guided page. They act only on what the pages show.</summary>
[Trait("Group", "console")]
public sealed class ConsoleSetupTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    private const string Host = "mx1.example.test";
    private const string OldSenders = "ip4:198.51.100.0/24";

    [Fact]
    [Trait("Tier", "drill")]
    public async Task A_customer_with_an_old_provider_and_a_gateway_gets_from_the_order_to_the_first_message()
    {
        ConsoleTenant tenant = await OrderAsync("firm.test");
        site.Dns.Add(Host, "192.0.2.25");
        IPEndPoint filterAddress = site.Hosts.AddHost("filter.test");
        using Receiver filter = new(filterAddress);
        PublishAtApex(tenant.Domain, $"v=spf1 {OldSenders} -all", "mx10.filter.test");
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleBrowser customer = await ConsoleBrowser.OfAsync(browser, tenant, Who.Admin);
        await customer.SetLookAsync(isNarrow: true, isDark: false);
        List<string> problems = [];

        Assert.DoesNotContain("No domains yet", await customer.TextAsync(), StringComparison.Ordinal);
        await InspectAsync("overview");
        await customer.FollowAsync(tenant.Domain);
        await ExpectStepAsync("Prove that the domain is yours", "proof");
        await customer.SubmitAsync("verify");
        await customer.ExpectAsync("The proof was not found");
        await PublishShownRecordsAsync(customer, tenant.Domain, "mx10.filter.test");
        await customer.SubmitAsync("verify");

        await ExpectStepAsync("Add the users", "users");
        await customer.SubmitAsync("user", ("address", "alice"), ("password", ConsoleTenant.Password));
        await customer.SubmitAsync("user", ("address", "bob"), ("password", ConsoleTenant.Password));
        await customer.ExpectAsync("The domain has 2 users.");
        await customer.FollowAsync("All users are added");

        await ExpectStepAsync("Bring the old mail", "old-mail");
        await customer.SubmitAsync("skip");

        await ExpectStepAsync("Publish the records for sending", "sending");
        Assert.DoesNotContain("_imaps", await customer.TextAsync(), StringComparison.Ordinal);
        List<string> published = await PublishShownRecordsAsync(customer, tenant.Domain, "mx10.filter.test");
        Assert.Contains($"v=spf1 a:{Host} {OldSenders} -all", published);
        await customer.FollowAsync("Check again");

        await ExpectStepAsync("Direct incoming mail here", "mx");
        await customer.ExpectAsync("Does a spam filter receive your mail first");
        await customer.SubmitAsync("routing", ("routing", "gateway"));
        await ExpectStepAsync("Direct incoming mail here", "mx", "gateway");
        Assert.DoesNotContain("Replace all MX records", await customer.TextAsync(), StringComparison.Ordinal);
        string destination = await customer.TextAsync("details[open] .copy code");
        await customer.ExpectAsync("give your provider the IP addresses");
        site.Node.Admin("domain", "gateway", tenant.Domain, "127.0.0.1");
        await customer.FollowAsync("Check again");
        Assert.DoesNotContain("IP addresses", await customer.TextAsync(), StringComparison.Ordinal);

        await customer.ExpectAsync("Send a message to a user of firm.test");
        ConsoleMail.Deliver(filterAddress, tenant.User);
        Assert.Equal(Host, destination);
        PassOn(filter.Single());

        await customer.FollowAsync("Check again");
        await customer.ExpectAsync("A message from outside has arrived. firm.test is set up.");
        await InspectAsync("finished");
        Until.True(() => Maildrop.Count(site.Node.Pop3, tenant.User, ConsoleTenant.Password) == 1, "alice has mail");
        Assert.Empty(await StepsInListAsync(tenant));
        Assert.True(problems.Count == 0, string.Join('\n', problems));

        async Task ExpectStepAsync(string title, string step, string? photograph = null)
        {
            Assert.Equal(title, await customer.TextAsync("details[open] h2"));
            Assert.Equal(1, await customer.Page.EvaluateExpressionAsync<int>(
                "document.querySelectorAll('details[open]').length"));
            Assert.Equal([step], await StepsInListAsync(tenant));
            await InspectAsync(photograph ?? step);
        }

        async Task InspectAsync(string name)
        {
            problems.AddRange((await customer.AuditAsync()).Select(problem => $"{name}: {problem}"));
            await customer.PhotographAsync($"setup-{name}");
        }
    }

    [Fact]
    public async Task The_page_is_German_in_every_step_and_fits_a_phone()
    {
        ConsoleTenant tenant = await OrderAsync("firma.test");
        site.Dns.Add(Host, "192.0.2.25");
        PublishAtApex(tenant.Domain, $"v=spf1 {OldSenders} -all", "mx.old-provider.test");
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleBrowser customer = await ConsoleBrowser.OfAsync(browser, tenant, Who.Admin);
        await customer.Page.SetExtraHttpHeadersAsync(new() { ["Accept-Language"] = "de-DE" });
        await customer.SetLookAsync(isNarrow: true, isDark: false);

        await customer.FollowAsync(tenant.Domain);
        await customer.SubmitAsync("verify");
        await ExpectGermanAsync("Der Nachweis wurde nicht gefunden", "proof");
        await PublishShownRecordsAsync(customer, tenant.Domain, "mx.old-provider.test");
        await customer.SubmitAsync("verify");
        await customer.SubmitAsync("user", ("address", "alice"), ("password", ConsoleTenant.Password));
        await customer.SubmitAsync("user", ("address", "alice"), ("password", ConsoleTenant.Password));
        await ExpectGermanAsync("gibt es bereits", "users");
        await customer.FollowAsync("Alle Benutzer sind angelegt");
        await customer.SubmitAsync("copied");
        await ExpectGermanAsync("der die bisherigen Absender beibehält", "sending");
        await PublishShownRecordsAsync(customer, tenant.Domain, "mx.old-provider.test");
        await customer.FollowAsync("Erneut prüfen");
        await ExpectGermanAsync("Ersetzen Sie alle MX-Einträge", "mx");

        // The customer forgets to delete the old record.
        site.Dns.AddExchanger(tenant.Domain, 10, (await customer.TextAsync("#mx .facts > :nth-child(4) code"))[..^1]);
        await customer.FollowAsync("Erneut prüfen");
        await ExpectGermanAsync("Die Domain hat weitere MX-Einträge", "first-message");

        // The page refreshes itself.
        ConsoleMail.Deliver(site.Node, tenant.User);
        await ExpectGermanAsync("Eine Nachricht von außen ist angekommen", "finished");

        async Task ExpectGermanAsync(string text, string name)
        {
            await customer.ExpectAsync(text);

            // This includes the folded steps and the menu.
            string all = await customer.Page.EvaluateExpressionAsync<string>("document.body.textContent");
            Assert.DoesNotMatch(@"\b([Tt]he|is|and|of|to|with|[Yy]our|record|setup|Users)\b", all);
            Assert.Equal("de", await customer.Page.EvaluateFunctionAsync<string>("""
                () => document.documentElement.lang + [...document.querySelectorAll("html, .card, dt, .button")]
                  .filter(one => one.scrollWidth > one.clientWidth + 1).map(one => ` overflows: ${one.innerText}`)
                """));
            await customer.PhotographAsync($"setup-German-{name}");
        }
    }

    [Fact]
    public async Task Without_a_language_in_the_browser_only_the_tenants_own_staff_get_its_language()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        await site.ApiAsync(HttpMethod.Put, tenant.Fill("tenants/{tenant}/language"), new { language = "de" });
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        using ConsoleClient host = await ConsoleClient.OfAsync(tenant, Who.Host);
        string page = tenant.Fill("/domain/setup?domain={domain}");

        Assert.Contains("lang=\"de\"", (await admin.GetAsync(page)).Html, StringComparison.Ordinal);
        Assert.Contains("lang=\"en\"", (await host.GetAsync(page)).Html, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/pending-domains", "verify")]
    [InlineData("/pending-domains", "approve")]
    [InlineData("/domain/setup?domain={domain}", "verify")]
    public async Task A_button_succeeds_after_the_proof_has_arrived_but_not_for_another_tenants_order(
        string page, string action)
    {
        ConsoleTenant tenant = await OrderAsync($"{action}{page.Length}.test");
        ConsoleTenant rival = await OrderAsync(tenant.Domain, $"rival of {tenant.Name}");
        Who who = action == "approve" ? Who.Host : Who.Admin;
        using ConsoleClient client = await ConsoleClient.OfAsync(tenant, who);
        using ConsoleClient host = await ConsoleClient.OfAsync(await site.AddTenantAsync(), Who.Host);
        foreach (string list in (string[])["/tenant?tenant={tenant}", "/domains?tenant={tenant}"])
        {
            string text = (await client.GetAsync(tenant.Fill(list))).Text;
            Assert.Contains(tenant.Fill("/domain/setup?domain={domain}"), text, StringComparison.Ordinal);
            Assert.DoesNotContain("No domains yet", text, StringComparison.Ordinal);
        }

        await site.ApiAsync(HttpMethod.Post, tenant.Fill("pending-domains/{domain}/approve?tenant={tenant}"));

        Answer own = await client.PostAsync(tenant.Fill(page), action, tenant.Fill("domain={domain}&tenant={tenant}"));
        Answer other = await host.PostAsync(rival.Fill(page), action, rival.Fill("domain={domain}&tenant={tenant}"));
        Assert.StartsWith(tenant.Fill("/console/domain/setup?domain={domain}"), own.Location, StringComparison.Ordinal);
        Assert.Equal(409, other.Status);
    }

    [Fact]
    public async Task A_domain_whose_mail_stays_elsewhere_is_not_stuck_and_is_not_asked_for_an_MX()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        using ConsoleClient host = await ConsoleClient.OfAsync(tenant, Who.Host);
        string page = tenant.Fill("/domain/setup?domain={domain}");
        string link = $">{tenant.Domain}</a>";
        Assert.Contains(link, (await host.GetAsync("/domains/stuck?step=old-mail")).Text, StringComparison.Ordinal);

        await admin.PostAsync(page, "routing", "routing=remote");

        Assert.DoesNotContain(link, (await host.GetAsync("/domains/stuck")).Text, StringComparison.Ordinal);
        Assert.DoesNotContain("Replace all MX", (await admin.GetAsync(page)).Text, StringComparison.Ordinal);
        await admin.PostAsync(page, "routing", "routing=auto");
        Assert.Equal(["old-mail"], await StepsInListAsync(tenant));
    }

    [Fact]
    public async Task Only_a_changed_routing_of_the_host_takes_the_choice_from_the_customer()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        using ConsoleClient host = await ConsoleClient.OfAsync(tenant, Who.Host);
        string page = tenant.Fill("/domain/setup?domain={domain}");

        await host.PostAsync(page, "routing", "routing=auto");
        Assert.Contains("do=routing", (await admin.GetAsync(page)).Text, StringComparison.Ordinal);
        await host.PostAsync(page, "routing", "routing=gateway");

        string text = (await admin.GetAsync(page)).Text;
        Assert.DoesNotContain("do=routing", text, StringComparison.Ordinal);
        Assert.Contains("The domain has no MX record.", text, StringComparison.Ordinal);
    }

    private async Task<ConsoleTenant> OrderAsync(string domain, string? name = null)
    {
        ConsoleTenant tenant = new(site, name ?? $"Customer {domain}", domain);
        await site.ApiAsync(HttpMethod.Put, tenant.Fill("tenants/{tenant}"), new { });
        await site.ApiAsync(HttpMethod.Put, $"domains/{domain}", new { tenant = tenant.Name, requireProof = true });
        return tenant;
    }

    private async Task<string[]> StepsInListAsync(ConsoleTenant tenant)
    {
        JsonElement list = await site.ApiAsync(tenant.Fill("stuck-domains?tenant={tenant}"));
        return [.. list.GetProperty("items").EnumerateArray().Select(row => row.GetProperty("step").GetString()!)];
    }

    /// <summary>Enters the TXT records of the open step at a DNS provider that appends the domain to names.</summary>
    /// <returns>Their values.</returns>
    private async Task<List<string>> PublishShownRecordsAsync(ConsoleBrowser customer, string domain, string mx)
    {
        string[][] records = await customer.Page.EvaluateExpressionAsync<string[][]>("""
            [...document.querySelectorAll("details[open] .records .facts")]
              .map(record => [...record.querySelectorAll(".copy code")].map(field => field.innerText))
            """);
        foreach (string[] record in records)
        {
            if (record[0] == "@")
            {
                PublishAtApex(domain, record[1], mx);
            }
            else
            {
                site.Dns.AddText($"{record[0]}.{domain}", [.. record[1].Chunk(255).Select(part => new string(part))]);
            }
        }

        return [.. records.Select(record => record[1])];
    }

    private void PublishAtApex(string domain, string spf, string mx)
    {
        site.Dns.Remove(domain);
        site.Dns.SetLifetime(domain, 0);
        site.Dns.AddExchanger(domain, 10, mx);
        site.Dns.AddText(domain, spf);
    }

    /// <summary>Delivers a message as the filter does once its destination is this host.</summary>
    private void PassOn(ReceivedMail mail)
    {
        using Dialogue smtp = Dialogue.Smtp(site.Node.Smtp);
        smtp.Ask($"MAIL FROM:<{mail.Sender}>", "250");
        smtp.Ask($"RCPT TO:<{mail.Recipients.Single()}>", "250");
        smtp.Ask("DATA", "354");
        smtp.Send(mail.Text);
        smtp.Ask(".", "250");
    }
}
