using System.CommandLine;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Provisioning;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Aliases;

internal static class AliasCommand
{
    private const string CatchAll = AliasRecord.CatchAll + "@";

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "alias", "Manages aliases and catch-all addresses", Add, Set, List, Remove);

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var address = new Argument<string>("address")
        {
            Description = "The alias address, or '*@domain' for a catch-all",
        };
        var targets = new Argument<string[]>("target")
        {
            Description = "The addresses that get the mail; '*@domain' means the same name in that domain",
            Arity = ArgumentArity.OneOrMore,
        };
        var command = new Command("add", "Adds an alias for one or more addresses") { address, targets };
        command.SetExamples(
            "alias add info@example.test ann@example.test bob@example.test",
            "alias add '*@example.test' ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var alias = new AliasView(
                Spell(arguments.GetRequiredValue(address)), [.. arguments.GetRequiredValue(targets).Select(Spell)]);
            var added = await client.PostAsync(
                "aliases", alias, AliasJson.Default.AliasView, AliasJson.Default.AliasView, cancellationToken);
            terminal.Line(alias.Address.StartsWith(CatchAll, StringComparison.Ordinal)
                ? $"Alias {alias.Address} was added: it catches mail for addresses that are not a user or another alias."
                : $"Alias {alias.Address} was added.");
            Warn(terminal, added);
        });
    }

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var address = new Argument<string>("address") { Description = "The alias address" };
        var targets = new Argument<string[]>("target")
        {
            Description = "All addresses that get the mail from now on",
            Arity = ArgumentArity.OneOrMore,
        };
        var command = new Command("set", "Replaces the targets of an alias in one step") { address, targets };
        command.SetExamples("alias set info@example.test ann@example.test carol@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = $"aliases/{AdminClient.Escape(Spell(arguments.GetRequiredValue(address)))}";

            // PUT would add a misspelled alias.
            var before = await client.GetAsync(path, AliasJson.Default.AliasView, cancellationToken);
            var after = await client.PutAsync(
                path, new AliasDefinition([.. arguments.GetRequiredValue(targets).Select(Spell)]),
                ProvisioningJson.Default.AliasDefinition, AliasJson.Default.AliasView, cancellationToken);
            terminal.Line(
                $"Alias {after.Address} now leads to {NameList.Write(after.Targets)}, "
                + $"instead of {NameList.Write(before.Targets)}.");
            Warn(terminal, after);
        });
    }

    private static void Warn(Terminal terminal, AliasView alias)
    {
        foreach (var warning in alias.Warnings ?? [])
        {
            terminal.Error.WriteLine($"Warning: {warning}. Mail to this target will not be delivered.");
        }
    }

    /// <summary>Accepts "@domain", which is how Postfix writes a catch-all.</summary>
    private static string Spell(string address) => address.StartsWith('@') ? CatchAll + address[1..] : address;

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var domain = CommandArguments.Domain();
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the aliases of a domain") { domain, json };
        command.SetExamples("alias list example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var path = $"domains/{AdminClient.Escape(arguments.GetRequiredValue(domain))}/aliases";
            var aliases = await client.ListAsync(path, AliasJson.Default.PageAliasView, cancellationToken);
            json.PrintListOr(arguments, aliases, AliasJson.Default.AliasView, () => terminal.Table(
                ["Alias", "Targets"],
                [.. aliases.Select(row => new[] { row.Address, string.Join(", ", row.Targets) })],
                "The domain has no aliases."));
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var address = new Argument<string>("address") { Description = "The alias address" };
        var dryRun = new DryRunOption();
        var command = new Command("remove", "Removes an alias") { address, dryRun };
        command.SetExamples("alias remove info@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var alias = Spell(arguments.GetRequiredValue(address));
            var path = $"aliases/{AdminClient.Escape(alias)}";
            if (arguments.GetValue(dryRun))
            {
                await DryRunOption.PreviewRemovalAsync(client, path, terminal, cancellationToken);
                return;
            }

            await client.DeleteAsync(path, cancellationToken);
            terminal.Line($"Alias {alias} was removed.");
        });
    }
}
