using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Outbound.Webhooks;

/// <summary>The "webhook" command.</summary>
internal static class WebhookCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "webhook", "Sends events such as bounces and account changes to a URL", Add, List, Show, Test, Enable, Disable,
        Rotate, Remove);

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var url = new Argument<string>("url") { Description = "The URL that the events are posted to" };
        var events = new Option<string?>("--events")
        {
            Description = "Sends only these events, separated by commas: "
                + string.Join(", ", WebhookOperations.EventTypes),
        };
        var tenant = new Option<string?>("--tenant") { Description = "Sends only this tenant's events" };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("add", "Adds a webhook and prints its signing secret") { url, events, tenant, json };
        command.SetExamples(
            "webhook add https://billing.example.org/mail",
            "webhook add https://example.org/hook --tenant acme --events mail.bounced,mail.held");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var request = new NewWebhook(
                arguments.GetRequiredValue(url), arguments.GetValue(events)?.Split(','), arguments.GetValue(tenant));
            var view = await client.PostAsync(
                "webhooks", request, WebhookJson.Default.NewWebhook, WebhookJson.Default.WebhookView, cancel);
            json.PrintOr(arguments, view, WebhookJson.Default.WebhookView, () =>
                terminal.Line($"Added webhook {view.Id}. Its secret is shown only now: {view.Secret}"));
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var tenant = new Option<string?>("--tenant") { Description = "Lists only this tenant's webhooks" };
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the webhooks") { tenant, json };
        command.SetExamples("webhook list");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var views = await client.ListAsync(
                new UrlQuery("webhooks").Add("tenant", arguments.GetValue(tenant)).ToString(),
                WebhookJson.Default.PageWebhookView, cancel);
            json.PrintListOr(arguments, views, WebhookJson.Default.WebhookView, () => terminal.Table(
                ["Id", "Tenant", "URL", "State"],
                [.. views.Select(static view => new[] { view.Id, view.Tenant ?? "(all)", view.Url, StateOf(view) })],
                "There are no webhooks."));
        });
    }

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var (id, json) = (Id(), JsonOption.ForObject(terminal));
        var command = new Command("show", "Shows a webhook and the attempts to deliver its newest events") { id, json };
        command.SetExamples("webhook show 1");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var view = await client.GetAsync(PathOf(arguments, id), WebhookJson.Default.WebhookView, cancel);
            json.PrintOr(arguments, view, WebhookJson.Default.WebhookView, () =>
            {
                terminal.Line($"{view.Url} is {StateOf(view)}. Events: {string.Join(", ", view.Events)}");
                terminal.Table(
                    ["Created", "Event", "State", "Attempts", "Last result"],
                    [
                        .. view.Deliveries!.Select(static one => new[]
                        {
                            TimeText.Write(one.Created), one.Type, one.State,
                            one.Attempts.ToString(CultureInfo.InvariantCulture), one.Outcome ?? "-",
                        }),
                    ],
                    "There has been no event yet.");
            });
        });
    }

    private static Command Test(Terminal terminal, AdminTarget target) => Action(
        terminal, target, "test", "Sends a test event", static async (client, path, cancel) =>
        {
            await client.PostAsync($"{path}/test", cancel);
            return "A test event is queued. \"mailcluster webhook show\" shows its result.";
        });

    private static Command Enable(Terminal terminal, AdminTarget target) => Action(
        terminal, target, "enable", "Turns a webhook on", static (client, path, cancel) =>
            SwitchAsync(client, path, isOn: true, cancel));

    private static Command Disable(Terminal terminal, AdminTarget target) => Action(
        terminal, target, "disable", "Turns a webhook off, so that no new event is queued for it",
        static (client, path, cancel) => SwitchAsync(client, path, isOn: false, cancel));

    private static Command Rotate(Terminal terminal, AdminTarget target) => Action(
        terminal, target, "rotate", "Replaces the signing secret", static async (client, path, cancel) =>
            "The old secret signs for 24 more hours. The new one is shown only now: "
            + (await client.PostAsync($"{path}/rotate", WebhookJson.Default.WebhookView, cancel)).Secret);

    private static Command Remove(Terminal terminal, AdminTarget target) => Action(
        terminal, target, "remove", "Removes a webhook and its queued events", static async (client, path, cancel) =>
        {
            await client.DeleteAsync(path, cancel);
            return "The webhook was removed.";
        });

    private static async Task<string> SwitchAsync(AdminClient client, string path, bool isOn, CancellationToken cancel)
    {
        await client.SendAsync(
            HttpMethod.Patch, path, new WebhookChange(isOn), WebhookJson.Default.WebhookChange, cancel);
        return isOn ? "The webhook is on." : "The webhook is off.";
    }

    /// <param name="run">Gets the webhook's path, and returns the line to print.</param>
    private static Command Action(
        Terminal terminal, AdminTarget target, string name, string description,
        Func<AdminClient, string, CancellationToken, Task<string>> run)
    {
        var id = Id();
        var command = new Command(name, description) { id };
        command.SetExamples($"webhook {name} 1");
        return target.Bind(command, async (client, arguments, cancel) =>
            terminal.Line(await run(client, PathOf(arguments, id), cancel)));
    }

    private static Argument<string> Id() => new("id") { Description = "The id from \"webhook list\"" };

    private static string PathOf(ParseResult arguments, Argument<string> id) =>
        $"webhooks/{AdminClient.Escape(arguments.GetRequiredValue(id))}";

    private static string StateOf(WebhookView view) =>
        !view.Enabled ? view.Problem is null ? "off" : $"off ({view.Problem})" : view.Failures > 0 ? "failing" : "on";
}
