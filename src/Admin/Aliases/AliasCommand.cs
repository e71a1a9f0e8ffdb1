using System.CommandLine;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Admin;

namespace MailCluster.Frontend.Commands;

internal static class AliasCommand
{
    private const string CatchAll = AliasRecord.CatchAll + "@";

    public static Command Make(Terminal terminal)
    {
        var command = new Command("alias", "Aliases of a running node");
        var target = new AdminTarget();
        target.AddTo(command);
        command.Add(Add(terminal, target));
        command.Add(List(terminal, target));
        command.Add(Remove(terminal, target));
        return command;
    }

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var address = new Argument<string>("address")
        {
            Description = "The alias, name@domain; '*@domain' for all names there that are no user or alias",
        };
        var targets = new Argument<string[]>("target")
        {
            Description = "Who gets its mail; '*@domain' for the same name in that domain",
            Arity = ArgumentArity.OneOrMore,
        };
        var command = new Command("add", "Adds an alias for one or more addresses") { address, targets };
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var alias = new AliasView(
                Spell(arguments.GetRequiredValue(address)), [.. arguments.GetRequiredValue(targets).Select(Spell)]);
            var added = await client.PostAsync(
                "aliases", alias, AdminJson.Default.AliasView, AdminJson.Default.AliasView, cancellationToken);
            terminal.Line(alias.Address.StartsWith(CatchAll, StringComparison.Ordinal)
                ? $"Alias {alias.Address} was added: it gets the mail of all names there that are no user or alias."
                : $"Alias {alias.Address} was added.");
            foreach (var warning in added.Warnings ?? [])
            {
                terminal.Error.WriteLine($"Warning: {warning}. Mail for it does not arrive.");
            }
        });
        return command;
    }

    /// <summary>"@domain" is how other mail servers write "*@domain".</summary>
    private static string Spell(string address) => address.StartsWith('@') ? CatchAll + address[1..] : address;

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var domain = new Argument<string>("domain");
        var json = new Option<bool>("--json") { Description = "One JSON list" };
        var command = new Command("list", "Lists the aliases of a domain") { domain, json };
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var path = $"domains/{AdminClient.Escape(arguments.GetRequiredValue(domain))}/aliases";
            var aliases = await client.ListAsync(path, AdminJson.Default.PageAliasView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(aliases, ListJson.Default.ListAliasView);
                return;
            }

            terminal.Table(
                ["Alias", "Targets"],
                [.. aliases.Select(row => new[] { row.Address, string.Join(", ", row.Targets) })],
                "The domain has no aliases.");
        });
        return command;
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var address = new Argument<string>("address");
        var command = new Command("remove", "Removes an alias") { address };
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var alias = Spell(arguments.GetRequiredValue(address));
            await client.DeleteAsync($"aliases/{AdminClient.Escape(alias)}", cancellationToken);
            terminal.Line($"Alias {alias} was removed.");
        });
        return command;
    }
}
