using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>The "user client-settings" and "domain mta-sts" commands.</summary>
internal static class DiscoveryCommands
{
    public static void AddTo(AdminCommands commands)
    {
        commands.AddToGroup("user", ClientSettings);
        commands.AddToGroup("domain", MtaSts);
    }

    public static Task<ClientSettingsView> ReadSettingsAsync(
        AdminClient client, string address, CancellationToken cancellationToken) => client.GetAsync(
        $"users/{AdminClient.Escape(address)}/client-settings", DiscoveryJson.Default.ClientSettingsView,
        cancellationToken);

    public static void Print(Terminal terminal, ClientSettingsView settings)
    {
        var rows = settings.Servers.Select(
            static one => new[] { one.Protocol, one.HostName, $"{one.Port}", one.Security });
        terminal.Table(
            ["Protocol", "Server", "Port", "Security"], [.. rows],
            "The node has no listeners for mail clients.");
        terminal.Line($"User name: {settings.UserName}");
        if (settings.DavUrl is { } dav)
        {
            terminal.Line($"Calendars and contacts: {dav}");
        }

        if (settings.JmapUrl is { } jmap)
        {
            terminal.Line($"JMAP: {jmap}");
        }

        if (settings.AppleProfileUrl is { } url)
        {
            terminal.Line($"Apple profile: {url}");
        }
    }

    private static Command ClientSettings(Terminal terminal, AdminTarget target)
    {
        var address = new Argument<string>("address") { Description = "The user, such as ann@example.test" };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("client-settings", "Shows the settings for a user's mail client") { address, json };
        command.SetExamples("user client-settings ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var settings = await ReadSettingsAsync(client, arguments.GetRequiredValue(address), cancellationToken);
            json.PrintOr(
                arguments, settings, DiscoveryJson.Default.ClientSettingsView, () => Print(terminal, settings));
        });
    }

    private static Command MtaSts(Terminal terminal, AdminTarget target)
    {
        var name = CommandArguments.Domain();
        var mode = new Option<string?>("--mode")
        {
            Description = "Sets the mode: testing, enforce, none, or default for Discovery.MtaStsMode",
        };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("mta-sts", "Shows a domain's MTA-STS policy, or sets its mode") { name, mode, json };
        command.SetExamples("domain mta-sts example.test", "domain mta-sts example.test --mode enforce");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var domain = arguments.GetRequiredValue(name);
            var (path, type) = ($"domains/{AdminClient.Escape(domain)}/mta-sts", DiscoveryJson.Default.MtaStsView);
            var policy = arguments.GetValue(mode) is { } chosen
                ? await client.PutAsync(
                    path, new(chosen.Equals("default", StringComparison.OrdinalIgnoreCase) ? null : chosen),
                    DiscoveryJson.Default.MtaStsRequest, type, cancellationToken)
                : await client.GetAsync(path, type, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(policy, type);
                return;
            }

            terminal.Line(policy.Policy.ReplaceLineEndings());
            terminal.Line(policy.IsServed
                ? $"Senders fetch this policy when _mta-sts.{domain} has the TXT record: {policy.RecordText}"
                : "The node does not serve this policy, because Web.Bindings is empty.");
        });
    }
}
