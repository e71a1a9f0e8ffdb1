using System.CommandLine;
using System.Globalization;
using System.Text.Json.Serialization.Metadata;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Accounts.Search;

/// <summary>The commands "search" and "totals".</summary>
internal static class SearchCommand
{
    public static void AddTo(AdminCommands commands)
    {
        commands.AddGroup(
            "search", "Finds users, aliases, domains and tenants by a part of their name",
            (terminal, target) => Search(
                terminal, target, "users", SearchJson.Default.PageFoundUserView, SearchJson.Default.FoundUserView,
                ["Address", "Tenant", "State", "Storage"],
                row => [row.Address, row.Tenant, State(row.Suspended, row.Locked), StorageText.Size(row.Octets)]),
            (terminal, target) => Search(
                terminal, target, "aliases", SearchJson.Default.PageFoundAliasView, SearchJson.Default.FoundAliasView,
                ["Address", "Targets"], row => [row.Address, string.Join(", ", row.Targets)]),
            (terminal, target) => Search(
                terminal, target, "domains", SearchJson.Default.PageFoundDomainView, SearchJson.Default.FoundDomainView,
                ["Domain", "Tenant", "Users", "Storage"],
                row => [row.Name, row.Tenant, Number(row.Users), StorageText.Size(row.Octets)]),
            (terminal, target) => Search(
                terminal, target, "tenants", SearchJson.Default.PageFoundTenantView, SearchJson.Default.FoundTenantView,
                ["Tenant", "State", "Users", "Storage"],
                row => [row.Name, State(row), Number(row.Users), StorageText.Size(row.Octets)]));
        commands.Add(Totals);
    }

    private static Command Search<T>(
        Terminal terminal, AdminTarget target, string kind, JsonTypeInfo<Page<T>> pageType, JsonTypeInfo<T> rowType,
        string[] headings, Func<T, string[]> cells)
    {
        var text = new Argument<string>("text") { Description = "A part of the name, in any letter case" };
        var tenant = new Option<string?>("--tenant") { Description = "Searches only this tenant" };
        var json = JsonOption.ForArray(terminal);
        var command = new Command(kind, $"Lists the {kind} whose name contains a text") { text, tenant, json };
        command.SetExamples($"search {kind} example");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var query = new UrlQuery($"search/{kind}").Add("text", arguments.GetRequiredValue(text))
                .Add("tenant", arguments.GetValue(tenant));
            var rows = new List<T>();
            string? after = null;
            do
            {
                var page = await client.GetAsync(query.With("after", after), pageType, cancellationToken);
                rows.AddRange(page.Items);
                after = page.Next;
            }
            while (after is not null);

            json.PrintListOr(arguments, rows, rowType, () =>
                terminal.Table(headings, [.. rows.Select(cells)], "Nothing was found."));
        });
    }

    private static Command Totals(Terminal terminal, AdminTarget target)
    {
        var tenant = new Option<string?>("--tenant") { Description = "Counts only this tenant" };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("totals", "Counts the tenants, domains, users and messages") { tenant, json };
        command.SetExamples("totals", "totals --tenant 'Example Ltd'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var totals = await client.GetAsync(
                new UrlQuery("totals").Add("tenant", arguments.GetValue(tenant)), SearchJson.Default.TotalsView,
                cancellationToken);
            json.PrintOr(arguments, totals, SearchJson.Default.TotalsView, () => terminal.Table(
                ["Tenants", "Domains", "Users", "Messages", "Storage", "Received this month"],
                [[
                    Number(totals.Tenants), Number(totals.Domains), Number(totals.Users), Number(totals.Messages),
                    StorageText.Size(totals.Octets), Number(totals.Received),
                ]],
                ""));
        });
    }

    private static string State(bool isSuspended, bool isLocked) =>
        isSuspended ? "suspended" : isLocked ? "locked" : "active";

    private static string State(FoundTenantView tenant) =>
        tenant.Terminated ? "terminated" : State(tenant.Suspended, tenant.Locked);

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
}
