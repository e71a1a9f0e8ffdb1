using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using static System.FormattableString;

namespace MailCluster.Admin.Outbound.Feedback;

/// <summary>The commands "domain reports" and "complaint".</summary>
internal static class FeedbackCommands
{
    public static void AddTo(AdminCommands commands)
    {
        commands.AddToGroup("domain", Reports);
        commands.AddGroup("complaint", "Shows whose mail recipients have reported as junk", List, Release);
    }

    private static Command Reports(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("name") { Description = "The domain's name" };
        var days = new Option<int>("--days")
        {
            Description = "Sums up this many days", DefaultValueFactory = _ => FeedbackOperations.DefaultDays,
        };
        var csv = new Option<bool>("--csv") { Description = "Prints the sources as CSV" };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("reports", "Shows who sends in a domain's name, and whether p=reject is safe")
        {
            name, days, csv, json,
        };
        command.SetExamples("domain reports example.test", "domain reports example.test --days 90 --csv");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var view = await client.GetAsync(
                new UrlQuery($"domains/{AdminClient.Escape(arguments.GetRequiredValue(name))}/reports")
                    .Add("days", Number(arguments.GetValue(days))),
                FeedbackJson.Default.DomainReportsView, cancel);
            json.PrintOr(arguments, view, FeedbackJson.Default.DomainReportsView, () =>
                Show(terminal, view, arguments.GetValue(csv)));
        });
    }

    private static void Show(Terminal terminal, DomainReportsView view, bool isCsv)
    {
        string[] titles = ["Source", "Proved domain", "Messages", "Passed", "By DKIM"];
        var sources = view.Sources.Select(static one =>
            new[] { one.Source, one.Domain, Number(one.Messages), Number(one.Passed), Number(one.PassedByDkim) });
        if (isCsv)
        {
            terminal.Output.Write(string.Concat(sources.Prepend(titles).Select(SpreadsheetText.Row)));
            return;
        }

        terminal.Table(titles, [.. sources], view.Address is null ? "This host reads no reports (Reports.Read)."
            : $"There is no DMARC report for this period. Publish rua=mailto:{view.Address}.");
        terminal.Line(Invariant($"{view.Passed} of {view.Messages} messages have passed DMARC. {view.Advice}"));
        terminal.Table(
            ["TLS result", "Policy", "MX host", "Sessions"],
            [.. view.Tls.Select(static one => new[] { one.Outcome, one.Policy, one.Host, Number(one.Sessions) })],
            "There is no TLS report for this period.");
        foreach (var report in view.Reports.Where(static report => report.Problem is not null))
        {
            terminal.Line($"{TimeText.Write(report.Received)} from {report.Reporter}: {report.Problem}");
        }
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var tenant = new Option<string?>("--tenant") { Description = "Lists only this tenant's users" };
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Counts the complaints about each user and tenant") { tenant, json };
        command.SetExamples("complaint list");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var users = await client.ListAsync(
                new UrlQuery("complaints").Add("tenant", arguments.GetValue(tenant)).ToString(),
                FeedbackJson.Default.PageComplaintView, cancel);
            json.PrintListOr(arguments, users, FeedbackJson.Default.ComplaintView, () => terminal.Table(
                ["Tenant", "User", "24 hours", "90 days", "Mail"],
                [.. users.GroupBy(static user => user.Tenant).SelectMany(RowsOf)], "There are no complaints."));
        });
    }

    private static IEnumerable<string[]> RowsOf(IGrouping<string, ComplaintView> tenant) => tenant
        .Prepend(new(
            "(all)", tenant.Key, tenant.Sum(static one => one.LastDay), tenant.Sum(static one => one.Total), false))
        .Select(static one =>
            new[] { one.Tenant, one.User, Number(one.LastDay), Number(one.Total), one.Held ? "held" : "" });

    private static Command Release(Terminal terminal, AdminTarget target)
    {
        var address = new Argument<string>("address") { Description = "The user's address" };
        var command = new Command("release", "Lets a user send again after complaints") { address };
        command.SetExamples("complaint release ann@example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            await client.DeleteAsync(
                $"users/{AdminClient.Escape(arguments.GetRequiredValue(address))}/complaint-hold", cancel);
            terminal.Line("New mail is sent again. \"mailcluster queue list --held\" shows what is still held.");
        });
    }

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
}
