using System.CommandLine;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Domains.HostedRouting;

/// <summary>The "domain" subcommands for the routing.</summary>
internal static class RoutingCommands
{
    public static void AddTo(AdminCommands commands) => commands.AddToGroup("domain", ShowOrSet, FollowMx);

    private static Command ShowOrSet(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("domain") { Description = "The domain, such as example.test" };
        var routing = new Argument<string?>("routing")
        {
            Description = "The new routing; auto follows the MX", Arity = ArgumentArity.ZeroOrOne,
        };
        routing.AcceptOnlyFromAmong(RoutingRequest.Auto, RoutingRequest.Local);
        var json = JsonOption.ForObject(terminal);
        var command = new Command("routing", "Shows or sets where mail from outside a domain's tenant goes")
        {
            name, routing, json,
        };
        command.SetExamples("domain routing example.test", "domain routing example.test local");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var domain = arguments.GetRequiredValue(name);
            if (arguments.GetValue(routing) is { } wanted)
            {
                await SetAsync(client, domain, wanted, cancel);
            }

            var view = await client.GetAsync(PathOf(domain), RoutingJson.Default.RoutingView, cancel);
            json.PrintOr(arguments, view, RoutingJson.Default.RoutingView, () =>
                terminal.Line($"The routing of {domain} is {view.Routing}. {view.Explanation}"));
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

    private static string PathOf(string domain) => $"domains/{AdminClient.Escape(domain)}/routing";

    private static Task SetAsync(AdminClient client, string domain, string routing, CancellationToken cancel) =>
        client.SendAsync(
            HttpMethod.Put, PathOf(domain), new RoutingRequest(routing), RoutingJson.Default.RoutingRequest, cancel);
}
