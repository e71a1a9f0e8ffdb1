using System.CommandLine;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Admin;

namespace MailCluster.Frontend.Commands;

internal static class AliasCommand
{
    private const string CatchAll = AliasRecord.CatchAll + "@";

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "alias", "Manages aliases and catch-all addresses", Add, List, Remove);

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
        command.SetExamples(
            "alias add info@example.test ann@example.test bob@example.test",
            "alias add '*@example.test' ann@example.test");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var alias = new AliasView(
                Spell(arguments.GetRequiredValue(address)), [.. arguments.GetRequiredValue(targets).Select(Spell)]);
            var added = await client.PostAsync(
                "aliases", alias, AliasJson.Default.AliasView, AliasJson.Default.AliasView, cancellationToken);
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
        command.SetExamples("alias list example.test");
        command.SetAction(async (arguments, cancellationToken) =>
        {
            using var client = target.Connect(arguments);
            var path = $"domains/{AdminClient.Escape(arguments.GetRequiredValue(domain))}/aliases";
            var aliases = await client.ListAsync(path, AliasJson.Default.PageAliasView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.JsonList(aliases, AliasJson.Default.AliasView);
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
        command.SetExamples("alias remove info@example.test");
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
