using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Terms.Usage;

internal static class UsageCommand
{
    public static void AddTo(AdminCommands commands)
    {
        commands.Add(Make);
        commands.AddToGroup("tenant", Days);
    }

    private static Command Days(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string?>("name")
        {
            Description = "The tenant. Default: all, including removed ones", Arity = ArgumentArity.ZeroOrOne,
        };
        var id = new Option<string?>("--id") { Description = "Selects a tenant by its id, even if it was removed" };
        var from = new Option<string?>("--from") { Description = "The first day (UTC). Default: the month's first" };
        var to = new Option<string?>("--to") { Description = "The last day. Default: today" };
        var json = JsonOption.ForArray(terminal);
        var csv = new Option<bool>("--csv") { Description = "Prints CSV with a header row" };
        var command = new Command("usage", "Lists users, storage and sent mail by day")
        {
            name, id, from, to, json, csv,
        };
        command.SetExamples("tenant usage 'Example Ltd'", "tenant usage --from 2026-11-01 --to 2026-11-30 --csv");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var query = new UrlQuery("usage/days").Add("tenant", arguments.GetValue(name))
                .Add("tenantId", arguments.GetValue(id)).Add("from", arguments.GetValue(from))
                .Add("to", arguments.GetValue(to));
            var days = await client.ListAsync(query.ToString(), UsageJson.Default.PageUsageDayView, cancellationToken);
            json.PrintListOr(
                arguments, days, UsageJson.Default.UsageDayView, () => Show(terminal, days, arguments.GetValue(csv)));
        });
    }

    private static void Show(Terminal terminal, List<UsageDayView> days, bool asCsv)
    {
        var rows = days.ConvertAll(day => new[]
        {
            day.DayText(), day.TenantId, day.Tenant, day.Plan ?? "", Number(day.Users), day.PlansText(),
            Number(day.Domains), asCsv ? Number(day.Octets) : StorageText.Size(day.Octets), Number(day.Sent),
        });
        if (asCsv)
        {
            terminal.Line("day,tenantId,tenant,plan,users,usersByPlan,domains,octets,sent");
            rows.ForEach(row => terminal.Line(CsvText.Line(row)));
            return;
        }

        terminal.Table(
            ["Day", "Id", "Tenant", "Plan", "Users", "By plan", "Domains", "Storage", "Sent"], [.. rows],
            "Nothing was recorded on these days. Usage is sampled once an hour.");
    }

    private static Command Make(Terminal terminal, AdminTarget target)
    {
        var tenant = new Option<string?>("--tenant") { Description = "Lists the domains of this tenant" };
        var domain = new Option<string?>("--domain") { Description = "Lists the users of this domain" };
        var month = new Option<string?>("--month")
        {
            Description = "The month of the traffic counts, such as 2026-12 (UTC). Default: this month",
        };
        var json = JsonOption.ForArray(terminal);
        var csv = new Option<bool>("--csv") { Description = "Prints CSV with a header row" };
        var command = new Command(
            "usage", "Lists users, messages, storage and traffic by tenant, domain or user")
        {
            tenant, domain, month, json, csv,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(tenant) is not null && result.GetValue(domain) is not null)
            {
                result.AddError("Name a --tenant or a --domain, not both.");
            }
        });
        command.SetExamples("usage", "usage --domain example.test --month 2026-11 --csv > november.csv");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rows = await ReadAsync(
                client,
                new UrlQuery("usage").Add("tenant", arguments.GetValue(tenant))
                    .Add("domain", arguments.GetValue(domain)).Add("month", arguments.GetValue(month)),
                cancellationToken);
            Show(terminal, rows, arguments.GetValue(json), arguments.GetValue(csv));
        });
    }

    public static async Task<List<UsageView>> ReadAsync(
        AdminClient client, UrlQuery query, CancellationToken cancellationToken)
    {
        var rows = new List<UsageView>();
        string? after = null;
        do
        {
            var page = await client.GetAsync(
                query.With("after", after), UsageJson.Default.PageUsageView, cancellationToken);
            rows.AddRange(page.Items);
            after = page.Next;
        }
        while (after is not null);
        return rows;
    }

    private static void Show(Terminal terminal, List<UsageView> rows, bool asJson, bool asCsv)
    {
        if (asJson)
        {
            terminal.JsonList(rows, UsageJson.Default.UsageView);
        }
        else if (asCsv)
        {
            terminal.Line("name,users,messages,octets,received,receivedOctets,fetched,fetchedOctets");
            foreach (var row in rows)
            {
                terminal.Line(CsvText.Line(
                    row.Name, Number(row.Users), Number(row.Messages), Number(row.Octets), Number(row.Received),
                    Number(row.ReceivedOctets), Number(row.Fetched), Number(row.FetchedOctets)));
            }
        }
        else
        {
            terminal.Table(
                ["Name", "Users", "Messages", "Storage", "Received", "Fetched"],
                [.. rows.Select(row => new[]
                {
                    row.Name, Number(row.Users), Number(row.Messages), StorageText.Size(row.Octets),
                    $"{Number(row.Received)} ({StorageText.Size(row.ReceivedOctets)})",
                    $"{Number(row.Fetched)} ({StorageText.Size(row.FetchedOctets)})",
                })],
                "There is nothing to list.");
        }
    }

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
}
