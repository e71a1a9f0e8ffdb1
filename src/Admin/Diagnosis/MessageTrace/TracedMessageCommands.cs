using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Diagnosis.MessageTrace;

/// <summary>The commands "trace --messages" and "tenant trace-subjects".</summary>
internal static class TracedMessageCommands
{
    public static async Task<(int Count, bool IsMore)> ListAsync(
        Terminal terminal, AdminClient client, UrlQuery query, TraceOutput output, CancellationToken cancellationToken)
    {
        var messages = new List<TracedMessageView>();
        TracedMessagePage? page = null;
        do
        {
            var count = Math.Min(PageRequest.RowsMax, output.Limit - messages.Count);
            page = await client.GetAsync(
                query.With("after", page?.Next).With("limit", count.ToString(CultureInfo.InvariantCulture)),
                TraceJson.Default.TracedMessagePage, cancellationToken);
            messages.AddRange(page.Items);
        }
        while (page.Next is not null && messages.Count < output.Limit);

        messages.Reverse();
        Show(terminal, messages, output);
        return (messages.Count, page is not { Next: null, StoppedAt: null });
    }

    public static Command Subjects(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("tenant") { Description = "The name of the tenant" };
        var state = new Argument<string>("state")
        {
            Description = "on or off. Without it, the command shows the setting", Arity = ArgumentArity.ZeroOrOne,
        }.AcceptOnlyFromAmong("on", "off");
        var command = new Command("trace-subjects", "Shows or sets whether the trace records subjects") { name, state };
        command.SetExamples("tenant trace-subjects 'Example Ltd' on");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = $"tenants/{AdminClient.Escape(arguments.GetRequiredValue(name))}/trace";
            var type = TraceJson.Default.TraceSettings;
            var settings = arguments.GetValue(state) is { } wanted
                ? await client.PutAsync(path, new TraceSettings(wanted == "on"), type, type, cancellationToken)
                : await client.GetAsync(path, type, cancellationToken);
            terminal.Line(settings.Subjects ? "Subjects are recorded." : "Subjects are not recorded.");
        });
    }

    private static void Show(Terminal terminal, List<TracedMessageView> messages, TraceOutput output)
    {
        if (output.AsJson)
        {
            terminal.JsonList(messages, TraceJson.Default.TracedMessageView);
            return;
        }

        var copies = messages.SelectMany(static message => message.Recipients, static (of, to) => (Of: of, To: to));
        if (output.AsCsv)
        {
            terminal.Line("time,message,sender,recipient,target,outcome,subject,reason");
            foreach (var (message, copy) in copies)
            {
                terminal.Line(CsvText.Line(
                    TimeText.ForUrl(message.Time), message.Id ?? "", message.Sender, copy.Recipient ?? "",
                    copy.Target ?? "", copy.Outcome, message.Subject ?? "", copy.Reason ?? ""));
            }

            return;
        }

        terminal.Table(
            ["Time (UTC)", "Message", "Sender", "Recipient", "Outcome", "Subject", "Reason"],
            [
                .. copies.Select(static row => new[]
                {
                    TimeText.Write(row.Of.Time), row.Of.Id ?? "-", row.Of.Sender.Length == 0 ? "<>" : row.Of.Sender,
                    row.To.Target is { } target ? $"{row.To.Recipient} -> {target}" : row.To.Recipient ?? "-",
                    row.To.Outcome, row.Of.Subject ?? "-", row.To.Reason ?? "",
                }),
            ],
            "No message matches.");
    }
}
