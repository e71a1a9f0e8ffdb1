using System.CommandLine;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Access.Administrators;

/// <summary>The "admin" commands.</summary>
internal static class AdministratorCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "admin", "Manages the administrators who log in to the console", Add, List, Password, Link, Remove);

    private static Argument<string> Name() => new("name") { Description = "The administrator's login name" };

    private static string PathOf(string name) => $"administrators/{AdminClient.Escape(name)}";

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var tenant = new Option<string?>("--tenant") { Description = "Limits the administrator to this tenant" };
        var role = new Option<string?>("--role")
        {
            Description = $"{RoleText.Forms}. Default: tenant-admin with --tenant, else host-admin",
        };
        var command = new Command("add", "Adds an administrator") { name, tenant, role };
        var source = new PasswordSource();
        source.AddWithoutHashTo(command);
        command.SetExamples("admin add root", "admin add desk@example.test --tenant example.test --role help-desk");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (password, isGenerated) = source.Read(arguments, terminal);
            var added = await client.PostAsync(
                "administrators",
                new NewAdministrator(
                    arguments.GetRequiredValue(name), password, arguments.GetValue(role), arguments.GetValue(tenant)),
                AdministratorJson.Default.NewAdministrator, AdministratorJson.Default.AdministratorView,
                cancellationToken);
            terminal.Line(
                $"The administrator {added.Name} ({added.Role}{(added.Tenant is { } of ? $" of {of}" : "")}) was added"
                + (isGenerated ? $" with the password {password}" : "."));
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var tenant = new Option<string?>("--tenant") { Description = "Lists only the administrators of this tenant" };
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the administrators") { tenant, json };
        command.SetExamples("admin list");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rows = await client.ListAsync(
                new UrlQuery("administrators").Add("tenant", arguments.GetValue(tenant)).ToString(),
                AdministratorJson.Default.PageAdministratorView, cancellationToken);
            json.PrintListOr(arguments, rows, AdministratorJson.Default.AdministratorView, () => terminal.Table(
                ["Name", "Role", "Tenant", "Second factor", "Added", "User"],
                [.. rows.Select(row => new[]
                {
                    row.Name, row.Role, row.Tenant ?? "-", row.HasSecondFactor ? "yes" : "no",
                    TimeText.Write(row.Created), row.Locked ? $"{row.User ?? "removed"} (locked)" : row.User ?? "-",
                })],
                "There are no administrators. Add one with \"mailcluster admin add NAME\".", "Added"));
        });
    }

    private static Command Password(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var ends = PasswordSource.EndOtherAccess();
        var command = new Command("passwd", "Sets an administrator's password and ends their sessions") { name, ends };
        command.Aliases.Add("password");
        var source = new PasswordSource();
        source.AddWithoutHashTo(command);
        command.SetExamples("admin passwd root");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (password, isGenerated) = source.Read(arguments, terminal);
            var who = arguments.GetRequiredValue(name);
            await client.SendAsync(
                HttpMethod.Put, $"{PathOf(who)}/password",
                new AdministratorPassword(password) { EndOtherAccess = arguments.GetValue(ends) },
                AdministratorJson.Default.AdministratorPassword, cancellationToken);
            terminal.Line($"The password of {who} {(isGenerated ? $"is now {password}" : "was set.")}");
        });
    }

    private static Command Link(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var user = new Argument<string>("user") { Description = "The address of the same person's mailbox, or none" };
        var command = new Command("link", "Sets the user with whom an administrator is locked") { name, user };
        command.SetExamples("admin link desk@example.test ann@example.test", "admin link desk@example.test none");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (who, address) = (arguments.GetRequiredValue(name), arguments.GetRequiredValue(user));
            await client.SendAsync(
                HttpMethod.Put, $"{PathOf(who)}/user", new AdministratorUser(address),
                AdministratorJson.Default.AdministratorUser, cancellationToken);
            terminal.Line(
                $"The administrator {who} is linked to {(address == AdministratorUser.None ? "no user" : address)}.");
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var name = Name();
        var command = new Command("remove", "Removes an administrator") { name };
        var confirmation = new Confirmation();
        confirmation.AddTo(command);
        command.SetExamples("admin remove desk@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var who = arguments.GetRequiredValue(name);
            confirmation.Require(arguments, terminal, $"Remove the administrator {who}?");
            await client.DeleteAsync(PathOf(who), cancellationToken);
            terminal.Line($"The administrator {who} was removed.");
        });
    }
}
