using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Accounts.Forwarding;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Search;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Mailboxes;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Users;

internal static class UserCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "user", "Manages users, their passwords, forwarding and replies", Add, List, SetPassword, Suspend, Remove);

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var password = new PasswordSource();
        var name = new Option<string?>("--name") { Description = "The user's full name" };
        var mustChange = new Option<bool>("--must-change") { Description = "Forces a change at the first login" };
        var invite = new Option<bool>("--invite") { Description = "Prints a link for choosing the password" };
        var plan = PlanCommand.PlanOption();
        var command = new Command("add", "Adds a user with a mailbox") { address, name, plan, mustChange, invite };
        password.AddTo(command);
        password.Exclude(command, invite);
        command.SetExamples(
            "user add ann@example.test",
            "user add ann@example.test --name 'Ann Lee' --invite",
            "user add ann@example.test --hash '{SSHA256}zaG8JiQaY9LKITN2n/5UfepX45iWBnBaCyAVlEzGk+LCque3'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = arguments.GetRequiredValue(address);
            var wanted = new NewUser(user)
            {
                Name = arguments.GetValue(name),
                Plan = arguments.GetValue(plan),
                MustChangePassword = arguments.GetValue(mustChange),
            };
            if (arguments.GetValue(invite))
            {
                await OnboardingCommands.AddInvitedAsync(terminal, client, wanted, cancellationToken);
                return;
            }

            if (password.HashOf(arguments) is { } hash)
            {
                await client.SendAsync(
                    HttpMethod.Post, "users", wanted with { Hash = hash }, UserJson.Default.NewUser,
                    cancellationToken);
                terminal.Line($"User {user} was added with the imported password hash.");
                return;
            }

            var (text, isGenerated) = password.Read(arguments, terminal);
            await client.SendAsync(
                HttpMethod.Post, "users", wanted with { Password = text }, UserJson.Default.NewUser, cancellationToken);
            terminal.Line(isGenerated ? $"User {user} was added with the password {text}" : $"User {user} was added.");
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var domain = CommandArguments.Domain();
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the users of a domain") { domain, json };
        var details = new UserListOptions(command);
        command.SetExamples("user list example.test", "user list example.test --sort storage-desc --state active");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            if (details.QueryOf(arguments, arguments.GetRequiredValue(domain)) is { } query)
            {
                var rows = await client.ListAsync(query, SearchJson.Default.PageFoundUserView, cancellationToken);
                json.PrintListOr(
                    arguments, rows, SearchJson.Default.FoundUserView, () => UserListOptions.Show(terminal, rows));
                return;
            }

            var path = $"domains/{AdminClient.Escape(arguments.GetRequiredValue(domain))}/users";
            var users = await client.ListAsync(path, UserJson.Default.PageUserView, cancellationToken);
            json.PrintListOr(arguments, users, UserJson.Default.UserView, () => terminal.Table(
                ["User", "State"],
                [.. users.Select(row => new[] { row.Address, State(row) })],
                "The domain has no users."));
        });
    }

    /// <summary>
    /// Names the scheme of an imported hash, because SCRAM does not work until the user has logged in once.
    /// </summary>
    internal static string State(UserView user) =>
        user.Suspended ? "suspended"
        : user.Locked ? "locked"
        : user.Contained ? "contained"
        : user.Move is not (null or MoveNames.Finished) ? user.Move
        : user.Shared ? "shared mailbox"
        : user.FromDirectory ? "active, from the directory"
        : !user.CanLogIn ? "no password"
        : user.ForeignScheme is { } scheme ? $"active, {scheme} until the next login"
        : "active";

    private static Command SetPassword(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var password = new PasswordSource();
        var ends = PasswordSource.EndOtherAccess();
        var command = new Command(
            "passwd", "Sets a user's password; prompts for it or generates one if none is given") { address, ends };
        password.AddTo(command);
        command.SetExamples(
            "user passwd ann@example.test",
            "user passwd ann@example.test --password-stdin < password.txt");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = arguments.GetRequiredValue(address);
            var hash = password.HashOf(arguments);
            var (text, isGenerated) = hash is null ? password.Read(arguments, terminal) : (null, false);
            await client.SendAsync(
                HttpMethod.Put, $"users/{AdminClient.Escape(user)}/password",
                new NewPassword(text, hash) { EndOtherAccess = arguments.GetValue(ends) },
                UserJson.Default.NewPassword, cancellationToken);
            terminal.Line(isGenerated ? $"The password of {user} is now {text}" : $"The password of {user} was set.");
        });
    }

    private static Command Suspend(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var undo = new Option<bool>("--undo") { Description = "Lets the user log in again" };
        var party = new Option<string?>("--party") { Description = "Changes only this party's suspension" }
            .AcceptOnlyFromAmong("host", "tenant", "directory", "provider");
        var command = new Command("suspend", "Suspends a user; the stored mail is kept") { address, undo, party };
        command.SetExamples("user suspend ann@example.test", "user suspend ann@example.test --undo");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = arguments.GetRequiredValue(address);
            var path = $"users/{AdminClient.Escape(user)}/suspension";
            var wanted = new Suspension(!arguments.GetValue(undo)) { Party = arguments.GetValue(party) };
            await client.SendAsync(HttpMethod.Put, path, wanted, UserJson.Default.Suspension, cancellationToken);
            var now = await client.GetAsync(path, UserJson.Default.Suspension, cancellationToken);
            terminal.Line(now.Suspended ? $"User {user} is suspended." : $"User {user} can log in again.");
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var address = CommandArguments.User();
        var forGood = new Option<bool>("--for-good") { Description = "Deletes the user and the mail permanently" };
        var (confirmation, dryRun) = (new Confirmation(), new DryRunOption());
        var command = new Command(
            "remove", "Removes a user with the mailbox; 'user restore' can undo this for a limited time") { address, forGood };
        command.Add(dryRun);
        confirmation.AddTo(command);
        command.SetExamples("user remove ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var user = arguments.GetRequiredValue(address);
            var path = $"users/{AdminClient.Escape(user)}";
            if (arguments.GetValue(dryRun))
            {
                await DryRunOption.PreviewRemovalAsync(client, path, terminal, cancellationToken);
                return;
            }

            if (confirmation.IsAsked(arguments, terminal))
            {
                await DryRunOption.PrintReferencesAsync(client, path, terminal.Output, cancellationToken);
                var mailbox = await client.GetAsync(
                    $"mailboxes/{AdminClient.Escape(user)}", MailboxJson.Default.MailboxView, cancellationToken);
                confirmation.Require(arguments, terminal, string.Create(
                    CultureInfo.InvariantCulture,
                    $"Remove {mailbox.Address} with {mailbox.Messages:N0} messages ({mailbox.Octets:N0} bytes)?"));
            }

            var forwarding = await client.FindAsync(
                $"users/{AdminClient.Escape(user)}/forwarding", ForwardingJson.Default.ForwardingView,
                cancellationToken);
            var query = arguments.GetValue(forGood) ? "?forGood=true" : "";
            await client.DeleteAsync(path + query, cancellationToken);
            terminal.Line($"User {user} was removed.");
            if (forwarding is { Targets: [_, ..] targets })
            {
                terminal.Error.WriteLine($"Mail for {user} is no longer forwarded to {string.Join(", ", targets)}.");
            }
        });
    }
}
