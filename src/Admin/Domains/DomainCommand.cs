using System.CommandLine;
using System.Globalization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Frontend.Commands;

internal static class DomainCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "domain", "Manages mail domains, their DNS records and their DKIM keys", Add, List, Remove);

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("domain") { Description = "Its name, such as example.test" };
        var tenant = new Option<string?>(
            "--tenant") { Description = "The customer; made when it is new. Default: the domain's own name." };
        var command = new Command("add", "Adds a domain with its postmaster mailbox") { name, tenant };
        command.SetExamples("domain add example.test --tenant 'Example Ltd'");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var domain = arguments.GetRequiredValue(name);
            await client.SendAsync(
                HttpMethod.Post, "domains", new NewDomain(domain, arguments.GetValue(tenant)),
                DomainJson.Default.NewDomain, cancellationToken);
            terminal.Line($"Domain {domain} was added; mail to its users is taken from now on.");
        });
        return command;
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var json = new Option<bool>("--json") { Description = "One JSON list" };
        var command = new Command("list", "Lists the domains") { json };
        command.SetExamples("domain list", "domain list --json");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var domains = await client.ListAsync("domains", DomainJson.Default.PageDomainView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.JsonList(domains, DomainJson.Default.DomainView);
                return;
            }

            terminal.Table(["Domain", "Tenant"], [.. domains.Select(row => new[] { row.Name, row.Tenant })],
                "There is no domain yet.");
        });
        return command;
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var name = new Argument<string>("domain");
        var withUsers = new Option<bool>("--with-users") { Description = "Also its users and all their mail" };
        var dryRun = new Option<bool>("--dry-run") { Description = "Says who would go, removes nothing" };
        var confirmation = new Confirmation();
        var command = new Command("remove", "Removes a domain") { name, withUsers, dryRun };
        confirmation.AddTo(command);
        command.SetExamples("domain remove example.test", "domain remove example.test --with-users --dry-run");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var domain = arguments.GetRequiredValue(name);
            var query = arguments.GetValue(withUsers) ? "?withUsers=true" : "";
            if (arguments.GetValue(dryRun) || confirmation.IsAsked(arguments, terminal))
            {
                var users = await client.ListAsync(
                    $"domains/{AdminClient.Escape(domain)}/users", UserJson.Default.PageUserView, cancellationToken);
                if (users.Count > 1 && !arguments.GetValue(withUsers))
                {
                    throw new CommandException(
                        ExitCode.Refused,
                        string.Create(CultureInfo.InvariantCulture, $"{domain} has {users.Count:N0} users; --with-users removes them with their mail."));
                }

                if (arguments.GetValue(dryRun))
                {
                    terminal.Table(["User"], [.. users.Select(user => new[] { user.Address })], "");
                    terminal.Error.WriteLine(
                        $"{domain} would be removed with these users and their mail; nothing was changed.");
                    return;
                }

                confirmation.Require(
                    arguments, terminal, string.Create(
                        CultureInfo.InvariantCulture,
                        $"Remove {domain} with {users.Count:N0} users and their mail?"));
            }

            await client.DeleteAsync($"domains/{AdminClient.Escape(domain)}{query}", cancellationToken);
            terminal.Line($"Domain {domain} was removed.");
        });
        return command;
    }
}
