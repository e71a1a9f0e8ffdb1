using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>The "domain" subcommands for the routing.</summary>
internal static class RoutingCommands
{
    private const string DefaultPath = "default-routing";

    /// <summary>The longest list of networks is far shorter, even with a comment in each line.</summary>
    private const int FileCharactersMax = 200_000;

    public static void AddTo(AdminCommands commands) =>
        commands.AddToGroup("domain", ShowOrSet, Gateway, DefaultRouting, FollowMx);

    private static Command ShowOrSet(Terminal terminal, AdminTarget target)
    {
        var name = Domain();
        var routing = Routing();
        var reset = new Option<bool>("--reset")
        {
            Description = "Ends the choices of the host and the tenant, so that the tenant can choose again",
        };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("routing", "Shows or sets where the mail for a domain goes")
        {
            name, routing, reset, json,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(reset) && result.GetResult(routing) is { Tokens.Count: > 0 })
            {
                result.AddError("Give either a routing or --reset.");
            }
        });
        command.SetExamples(
            "domain routing example.test", "domain routing example.test local", "domain routing example.test remote",
            "domain routing example.test --reset");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var domain = arguments.GetRequiredValue(name);
            if (arguments.GetValue(routing) is { } wanted)
            {
                await SetAsync(client, domain, wanted, cancel);
            }
            else if (arguments.GetValue(reset))
            {
                await client.DeleteAsync(PathOf(domain), cancel);
            }

            var view = await client.GetAsync(PathOf(domain), RoutingJson.Default.RoutingView, cancel);
            json.PrintOr(arguments, view, RoutingJson.Default.RoutingView, () => Print(terminal, domain, view));
        });
    }

    private static Command Gateway(Terminal terminal, AdminTarget target)
    {
        var name = Domain();
        var networks = new Argument<string[]>("networks")
        {
            Description = "The IP addresses or networks that the gateway sends from. They replace the present ones",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var file = new Option<string>("--file") { Description = "Reads the networks from a text file" };
        var off = new Option<bool>("--off") { Description = "Trusts no gateway any more" };
        var command = new Command("gateway", "Shows or names the networks of the filter in front of a domain")
        {
            name, networks, file, off,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(off) && (result.GetValue(networks) is [_, ..] || result.GetResult(file) is not null))
            {
                result.AddError("Give either networks or --off.");
            }
        });
        command.SetExamples(
            "domain gateway example.test 192.0.2.0/24 2001:db8::/32", "domain gateway example.test --file networks.txt",
            "domain gateway example.test --off");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var domain = arguments.GetRequiredValue(name);
            List<string> wanted = [.. arguments.GetValue(networks) ?? []];
            if (arguments.GetValue(file) is { } path)
            {
                wanted.Add(await ReadFileAsync(path, cancel));
            }

            if (wanted.Count > 0 || arguments.GetValue(off))
            {
                await client.SendAsync(
                    HttpMethod.Put, $"domains/{AdminClient.Escape(domain)}/gateway", new GatewayRequest(wanted),
                    RoutingJson.Default.GatewayRequest, cancel);
            }

            var view = await client.GetAsync(PathOf(domain), RoutingJson.Default.RoutingView, cancel);
            if (view.GatewayNetworks is not [_, ..])
            {
                terminal.Line($"No gateway is trusted for {domain}.");
            }

            Print(terminal, domain, view);
        });
    }

    private static Command DefaultRouting(Terminal terminal, AdminTarget target)
    {
        var routing = Routing();
        var json = JsonOption.ForObject(terminal);
        var command = new Command("default-routing", "Shows or sets the routing that new domains get")
        {
            routing, json,
        };
        command.SetExamples("domain default-routing", "domain default-routing gateway");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var type = RoutingJson.Default.RoutingRequest;
            if (arguments.GetValue(routing) is { } wanted)
            {
                await client.SendAsync(HttpMethod.Put, DefaultPath, new RoutingRequest(wanted), type, cancel);
            }

            var found = await client.GetAsync(DefaultPath, type, cancel);
            json.PrintOr(arguments, found, type, () => terminal.Line($"New domains get the routing {found.Routing}."));
        });
    }

    private static Command FollowMx(Terminal terminal, AdminTarget target)
    {
        var dryRun = new Option<bool>("--dry-run") { Description = "Lists the domains and changes nothing" };
        var command = new Command(
            "follow-mx", "Sets the routing auto for all domains from before 0.9.0 whose MX is elsewhere") { dryRun };
        command.SetExamples("domain follow-mx --dry-run", "domain follow-mx");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var domains = await client.ListAsync("misrouted-domains", RoutingJson.Default.PageMisroutedDomain, cancel);
            foreach (var domain in domains)
            {
                if (arguments.GetValue(dryRun))
                {
                    terminal.Line($"{domain.Name} would follow its MX.");
                    continue;
                }

                await SetAsync(client, domain.Name, RoutingRequest.Auto, cancel);
                terminal.Line($"{domain.Name} now follows its MX.");
            }

            if (domains.Count == 0)
            {
                terminal.Line("No such domain was found.");
            }
        });
    }

    private static Argument<string> Domain() => new("domain") { Description = "The domain, such as example.test" };

    private static Argument<string?> Routing()
    {
        var routing = new Argument<string?>("routing")
        {
            Description = $"The new routing: {RoutingRequest.Forms}", Arity = ArgumentArity.ZeroOrOne,
        };
        routing.AcceptOnlyFromAmong(
            RoutingRequest.Auto, RoutingRequest.Local, RoutingRequest.Gateway, RoutingRequest.Remote);
        return routing;
    }

    /// <summary>A node of 0.9.0 sends neither networks nor warnings.</summary>
    private static void Print(Terminal terminal, string domain, RoutingView view)
    {
        terminal.Line($"The routing of {domain} is {view.Routing}. {view.Explanation}");
        if (view.GatewayNetworks is [_, ..])
        {
            terminal.Line($"Its gateway sends from {string.Join(' ', view.GatewayNetworks)}");
        }

        foreach (var warning in view.Warnings ?? [])
        {
            terminal.Line(warning);
        }
    }

    /// <summary>A byte order mark selects the encoding, so a file from Notepad or PowerShell works.</summary>
    private static async Task<string> ReadFileAsync(string path, CancellationToken cancel)
    {
        try
        {
            using var reader = new StreamReader(path);
            var text = new char[FileCharactersMax + 1];
            var length = await reader.ReadBlockAsync(text, cancel);
            return length <= FileCharactersMax
                ? new string(text, 0, length)
                : throw new CommandException(ExitCode.NoInput, $"{path} is too large for a list of networks.");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new CommandException(ExitCode.NoInput, $"{path} cannot be read: {e.Message}");
        }
    }

    private static string PathOf(string domain) => $"domains/{AdminClient.Escape(domain)}/routing";

    private static Task SetAsync(AdminClient client, string domain, string routing, CancellationToken cancel) =>
        client.SendAsync(
            HttpMethod.Put, PathOf(domain), new RoutingRequest(routing), RoutingJson.Default.RoutingRequest, cancel);
}
