using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Filters.Quarantine;
using static System.FormattableString;

namespace MailCluster.Admin.Filters.JunkControl;

/// <summary>The "junk" command.</summary>
internal static class JunkControlCommand
{
    public static void AddTo(AdminCommands commands) =>
        commands.AddGroup("junk", "Shows the state of block lists, greylisting and junk learning", Status, Check);

    private static Command Status(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("status", "Tests the DNS lists, and shows the state of greylisting") { json };
        command.SetExamples("junk status");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view =
                await client.GetAsync("junk-control", JunkControlJson.Default.JunkControlView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(view, JunkControlJson.Default.JunkControlView);
                return;
            }

            Show(terminal, view.Lists, "No DNS list is configured (Smtp.DnsLists).");
            terminal.Line(view.Greylisting is { Enabled: true } greylist
                ? Invariant($"Greylisting is on, with {greylist.Entries} of at most {greylist.MaxEntries} entries.")
                : "Greylisting is off (Smtp.Greylisting).");
            terminal.Line(view.HeldJunkSeconds is { } seconds
                ? $"Held junk is deleted from the queue after {KeepForText.Write(TimeSpan.FromSeconds(seconds))}."
                : "Held junk stays in the queue (Smtp.HeldJunk).");
            terminal.Line(Invariant($"Messages in quarantine: {view.Quarantined}"));
        });
    }

    private static Command Check(Terminal terminal, AdminTarget target)
    {
        var address = new Argument<string>("client") { Description = "The client's IP address" };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("check", "Looks an IP address up in the DNS lists") { address, json };
        command.SetExamples("junk check 192.0.2.1");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await client.GetAsync(
                $"junk-control/clients/{AdminClient.Escape(arguments.GetRequiredValue(address))}",
                JunkControlJson.Default.ClientScoreView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(view, JunkControlJson.Default.ClientScoreView);
                return;
            }

            Show(terminal, view.Lists, "No DNS list applies to this client.");
            terminal.Line(Invariant($"{view.Client} has the score {view.Score}. Action: {view.Action}."));
        });
    }

    private static void Show(Terminal terminal, IReadOnlyList<DnsListView> lists, string whenEmpty) => terminal.Table(
        ["List", "Weight", "State", "Detail"],
        [
            .. lists.Select(static list => new[]
            {
                list.Name, list.Weight.ToString(CultureInfo.InvariantCulture), list.State, list.Detail ?? "-",
            }),
        ],
        whenEmpty);
}
