using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Diagnosis.MessageTrace;

internal static class ReportCommand
{
    public static Command Make(Terminal terminal, AdminTarget target)
    {
        var daily = new Option<bool>("--daily") { Description = "Selects the daily report, which is the default" };
        var day =
            new Option<string?>("--day") { Description = "A date such as 2026-12-18 (UTC). Default: last 24 hours" };
        day.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && !IsDay(token.Value))
            {
                result.AddError($"--day takes a date such as 2026-12-18, not \"{token.Value}\".");
            }
        });
        var json = JsonOption.ForObject(terminal);
        var command = new Command(
            "report", "Summarizes one day: mail counts and the most frequent refusals, senders and recipients")
        {
            daily, day, json,
        };
        command.SetExamples("report --daily");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var report = await client.GetAsync(
                new UrlQuery("reports/daily").Add("day", arguments.GetValue(day)), TraceJson.Default.ReportView,
                cancellationToken);
            json.PrintOr(arguments, report, TraceJson.Default.ReportView, () => Show(terminal, report));
        });
    }

    private static void Show(Terminal terminal, ReportView report)
    {
        terminal.Line($"{TimeText.Write(report.Since)} to {TimeText.Write(report.Until)} UTC"
            + (report.IsPartial ? " (incomplete: only the newest events were counted)" : ""));
        terminal.Table(["Event", "Count"], [
            ["Delivered", $"{Number(report.Delivered)} ({StorageText.Size(report.DeliveredOctets)})"],
            ["Waiting", Number(report.Waiting)],
            ["Refused", Number(report.Refused)],
            ["Logins failed", Number(report.LoginsFailed)],
            ["Fetched", Number(report.Fetched)],
            ["Removed", Number(report.Removed)],
        ], "");
        Show(terminal, "Refusals and failed logins", report.TopRefusals, hasSize: false);
        Show(terminal, "Senders", report.TopSenders, hasSize: true);
        Show(terminal, "Recipients", report.TopUsers, hasSize: true);
    }

    private static void Show(Terminal terminal, string title, IReadOnlyList<TotalView> totals, bool hasSize)
    {
        if (totals.Count == 0)
        {
            return;
        }

        terminal.Line("");
        terminal.Table(
            hasSize ? [title, "Messages", "Size"] : [title, "Count"],
            [.. totals.Select(total => hasSize
                ? new[] { total.Name, Number(total.Count), StorageText.Size(total.Octets) }
                : [total.Name, Number(total.Count)])],
            "");
    }

    private static bool IsDay(string text) =>
        DateOnly.TryParseExact(text, "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.None, out _);

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
}
