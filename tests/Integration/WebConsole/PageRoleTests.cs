using System.Reflection;
using System.Text;
using MailCluster.Web.Hosting;
using Microsoft.AspNetCore.Components;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>Calls every page and form as every role, in the role's own tenant and in another one (I9).</summary>
[Trait("Group", "console")]
public sealed class PageRoleTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    private static readonly Who[] Roles = [Who.Host, Who.HostDesk, Who.Admin, Who.HelpDesk, Who.User, Who.Anonymous];

    [Fact]
    public void The_table_lists_every_page_and_form()
    {
        IEnumerable<string> existing =
            from page in typeof(ConsolePage).Assembly.GetExportedTypes()
            from route in page.GetCustomAttributes<RouteAttribute>()
            from action in page.GetMethods(BindingFlags.Instance | BindingFlags.NonPublic)
                .SelectMany(method => method.CustomAttributes)
                .Where(attribute => attribute.AttributeType.Name == "PostAttribute")
                .Select(attribute => (string)attribute.ConstructorArguments[0].Value!).Append("GET")
            select $"{route.Template} {action}";
        string[] listed =
        [
            .. PageTable.All.SelectMany(
                row => row.Forms.Select(form => form.Action).Append("GET").Select(action => $"{row.Path} {action}")),
        ];

        Assert.Equal("", string.Join(", ", existing.Except(listed).Select(missing => $"missing: {missing}")));
        Assert.Equal("", string.Join(", ", listed.Except(existing).Select(surplus => $"unknown: {surplus}")));
    }

    [Fact]
    public async Task Every_page_is_shown_to_its_roles_and_to_nobody_else()
    {
        ConsoleTenant tenant = await PreparedTenantAsync(PageTable.Selected);
        List<string> wrong = [];
        foreach (Visitor visitor in await VisitorsAsync(tenant))
        {
            using ConsoleClient client = visitor.Client;
            foreach (PageRow row in PageTable.Selected)
            {
                Answer answer = await client.GetAsync(tenant.Fill(row.Url));
                bool isRight = !visitor.May(row.Allowed, row.Url) ? visitor.IsRefused(answer)
                    : (row.Status is { } status ? answer.Status == status : answer.Status is 200 or 303)
                        && !answer.IsSentToLogin
                        && !(visitor.IsOfOtherTenant && answer.Text.Contains(tenant.Domain, StringComparison.Ordinal));
                wrong.AddRange(isRight ? [] : [$"{visitor.Name}: GET {row.Url}: {answer.Status}"]);
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    public async Task Every_form_is_refused_to_other_roles_and_without_its_token_and_changes_nothing()
    {
        ConsoleTenant tenant = await PreparedTenantAsync(PageTable.Selected);
        List<Visitor> visitors = await VisitorsAsync(tenant);
        string audited = site.Sql("SELECT count(*) FROM audit");
        List<string> wrong = [];
        foreach (Visitor visitor in visitors)
        {
            using ConsoleClient client = visitor.Client;
            foreach ((PageRow row, FormRow form) in PageTable.Selected.SelectMany(row => row.Forms, (r, f) => (r, f)))
            {
                // The form of a page that is open to all, such as the login, may name any user.
                bool may = form.Allowed == Who.Anybody || visitor.May(form.Allowed, row.Url + form.Fields + form.File);
                string token = client.Token;
                client.Token = may ? "" : token;
                Answer answer = await PostAsync(client, tenant, row, form);
                client.Token = token;
                bool isRight = may ? answer.Status == 400 : visitor.IsRefused(answer);
                wrong.AddRange(isRight ? [] : [$"{visitor.Name}: {form.Action} on {row.Url}: {answer.Status}"]);
            }
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        Assert.Equal(audited, site.Sql("SELECT count(*) FROM audit"));
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task Every_form_works_without_scripts_for_its_roles()
    {
        List<string> wrong = [];
        foreach ((PageRow row, FormRow form) in PageTable.Selected.SelectMany(row => row.Forms, (r, f) => (r, f)))
        {
            foreach (Who who in Roles.Where(who => form.Allowed.HasFlag(who)))
            {
                ConsoleTenant tenant = await PreparedTenantAsync([row]);
                using ConsoleClient client = await ConsoleClient.OfAsync(tenant, who);
                Answer answer = await PostAsync(client, tenant, row, form);
                bool isRight = form.Status is { } status ? answer.Status == status
                    : answer.Status is 200 or 303 && !answer.Location.Contains("ended=", StringComparison.Ordinal);
                wrong.AddRange(isRight ? [] : [$"{who}: {form.Action} on {row.Url}: {answer.Status}"]);
            }
        }

        // One of the forms changes this setting of the host.
        await site.ApiAsync(HttpMethod.Patch, "sending", new { destinationConnections = "inherit" });
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    private static Task<Answer> PostAsync(ConsoleClient client, ConsoleTenant tenant, PageRow row, FormRow form) =>
        form.File is null ? client.PostAsync(tenant.Fill(row.Url), form.Action, tenant.Fill(form.Fields))
        : client.UploadAsync(
            tenant.Fill(row.Url), form.Action,
            Encoding.UTF8.GetBytes(form.File.Replace("{domain}", tenant.Domain, StringComparison.Ordinal)),
            tenant.Fill(form.Fields));

    private async Task<ConsoleTenant> PreparedTenantAsync(IEnumerable<PageRow> rows)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        foreach (Func<ConsoleTenant, Task> prepare in rows.Select(row => row.Prepare!)
            .Where(one => one != null).Distinct())
        {
            await prepare(tenant);
        }

        return tenant;
    }

    /// <summary>Logs in every role of the tenant, a second user of it, and every role of another tenant.</summary>
    private async Task<List<Visitor>> VisitorsAsync(ConsoleTenant tenant)
    {
        List<Visitor> visitors = [];
        foreach (Who who in Roles)
        {
            visitors.Add(new($"{who}", who, await ConsoleClient.OfAsync(tenant, who)));
        }

        ConsoleClient colleague = new(site.Url);
        await colleague.LogInAsync(tenant.Colleague);
        visitors.Add(new("another user", Who.User, colleague) { IsOutsider = true });
        ConsoleTenant other = await site.AddTenantAsync();
        foreach (Who who in (Who[])[Who.Admin, Who.HelpDesk, Who.User])
        {
            visitors.Add(new($"{who} of another tenant", who, await ConsoleClient.OfAsync(other, who))
            {
                IsOutsider = true, IsOfOtherTenant = true,
            });
        }

        return visitors;
    }

    private sealed record Visitor(string Name, Who Role, ConsoleClient Client)
    {
        /// <summary>True if the objects that the placeholders name are not this visitor's.</summary>
        public bool IsOutsider { get; init; }

        public bool IsOfOtherTenant { get; init; }

        public bool May(Who allowed, string request) => allowed.HasFlag(Role)
            && !(IsOutsider && request.Replace("{password}", "", StringComparison.Ordinal).Contains('{'));

        public bool IsRefused(Answer answer) =>
            Role == Who.Anonymous ? answer.IsSentToLogin : answer.Status is 403 or 404;
    }
}
