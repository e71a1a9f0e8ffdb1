using System.CommandLine;
using System.Globalization;
using System.Text.Json.Serialization.Metadata;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Accounts.Renames;

internal static class RenameCommands
{
    public static void AddTo(AdminCommands commands)
    {
        commands.AddToGroup("tenant", Tenant);
        commands.AddToGroup("domain", Domain, Move);
        commands.AddToGroup("user", User);
    }

    private static Command User(Terminal terminal, AdminTarget target)
    {
        var command = new Command("rename", "Gives a user another address; mail, passwords and settings stay");
        command.SetExamples(
            "user rename ann@example.test ann.lee@example.test",
            "user rename ann@example.test ann@example.net --no-alias");
        return WithAlias(
            command, "users", new("address") { Description = "The user's address" },
            new("new-address") { Description = "The new address, in any domain of the same tenant" }, terminal, target);
    }

    private static Command Domain(Terminal terminal, AdminTarget target)
    {
        var command = new Command("rename", "Renames a domain with all its users and aliases");
        command.SetExamples("domain rename example.test example.net");
        return WithAlias(
            command, "domains", new("domain") { Description = "The domain, such as example.test" },
            new("new-name") { Description = "The new name" }, terminal, target);
    }

    private static Command WithAlias(
        Command command, string collection, Argument<string> old, Argument<string> name, Terminal terminal,
        AdminTarget target)
    {
        var noAlias = new Option<bool>("--no-alias")
        {
            Description = "Gives up the old name. By default, it stays as an alias, and mail to it still arrives",
        };
        var dryRun = new DryRunOption();
        command.Add(old);
        command.Add(name);
        command.Add(noAlias);
        command.Add(dryRun);
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (before, keepsAlias) = (arguments.GetRequiredValue(old), !arguments.GetValue(noAlias));
            var done = await PostAsync(
                client, $"{collection}/{AdminClient.Escape(before)}/rename",
                new NewName(arguments.GetRequiredValue(name), keepsAlias, arguments.GetValue(dryRun)),
                RenameJson.Default.NewName, cancellationToken);
            var alias = keepsAlias ? " Mail to the old name still arrives." : "";
            Show(terminal, done, arguments.GetValue(dryRun)
                ? $"{before} would become {done.Name}; nothing was changed." : $"{before} is now {done.Name}.{alias}");
        });
    }

    private static Command Tenant(Terminal terminal, AdminTarget target)
    {
        var old = new Argument<string>("tenant") { Description = "The tenant's name" };
        var name = new Argument<string>("new-name") { Description = "The new name" };
        var dryRun = new DryRunOption();
        var command = new Command("rename", "Renames a tenant") { old, name, dryRun };
        command.SetExamples("tenant rename 'Example Ltd' 'Example Group'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var before = arguments.GetRequiredValue(old);
            var done = await PostAsync(
                client, $"tenants/{AdminClient.Escape(before)}/rename",
                new NewTenantName(arguments.GetRequiredValue(name), arguments.GetValue(dryRun)),
                RenameJson.Default.NewTenantName, cancellationToken);
            Show(terminal, done, arguments.GetValue(dryRun)
                ? $"The tenant \"{before}\" would become \"{done.Name}\"; nothing was changed."
                : $"The tenant \"{before}\" is now \"{done.Name}\".");
        });
    }

    private static Command Move(Terminal terminal, AdminTarget target)
    {
        var domain = CommandArguments.Domain();
        var tenant = new Argument<string>("tenant") { Description = "The existing tenant that gets the domain" };
        var (confirmation, dryRun) = (new Confirmation(), new DryRunOption());
        var command =
            new Command("move", "Moves a domain with its users and mail to another tenant") { domain, tenant, dryRun };
        confirmation.AddTo(command);
        command.SetExamples("domain move example.test 'Example Group'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (name, owner) = (arguments.GetRequiredValue(domain), arguments.GetRequiredValue(tenant));
            if (arguments.GetValue(dryRun))
            {
                Show(terminal, await MoveAsync(true), $"{name} would move to \"{owner}\"; nothing was changed.");
                return;
            }

            confirmation.Require(arguments, terminal, $"Give \"{owner}\" the users and all the mail of {name}?");
            var done = await MoveAsync(false);
            Show(terminal, done, $"{done.Name} now belongs to the tenant \"{owner}\".");

            Task<RenameView> MoveAsync(bool isDryRun) => PostAsync(
                client, $"domains/{AdminClient.Escape(name)}/move", new NewOwner(owner, isDryRun),
                RenameJson.Default.NewOwner, cancellationToken);
        });
    }

    /// <summary>A very large domain takes longer than an ordinary request may.</summary>
    private static Task<RenameView> PostAsync<T>(
        AdminClient client, string path, T body, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        client.PostAsync(
            path, JsonContent.Create(body, type), TimeSpan.FromHours(1), RenameJson.Default.RenameView,
            cancellationToken);

    private static void Show(Terminal terminal, RenameView done, string result)
    {
        terminal.Line(result);
        if (done.Targets + done.Queued > 0)
        {
            terminal.Line(string.Create(
                CultureInfo.InvariantCulture,
                $"Changed with it: {done.Targets:N0} alias targets, {done.Queued:N0} queued messages."));
        }

        DryRunOption.Print(terminal.Output, done.References);
        foreach (var note in done.OtherNotes())
        {
            terminal.Line(note);
        }
    }
}
