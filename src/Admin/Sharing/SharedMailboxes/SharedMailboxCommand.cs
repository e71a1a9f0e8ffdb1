using System.CommandLine;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Accounts.Search;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Sharing.Shares;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Sharing.SharedMailboxes;

/// <summary>The "shared-mailbox" commands.</summary>
internal static class SharedMailboxCommand
{
    private const string Send = "send";

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "shared-mailbox", "Manages mailboxes that several users open with their own passwords", Add, List, Show,
        ConvertUser, Revert, Set, AddMember, RemoveMember);

    private static Argument<string> Address() => new("address") { Description = "The shared mailbox's address" };

    private static Argument<string> Member() => new("member") { Description = ShareText.GranteeForms };

    private static string PathOf(string address) => $"shared-mailboxes/{AdminClient.Escape(address)}";

    private static string AccessOf(MemberView row) => string.Join(
        ", ",
        ((string?[])[row.Read ? ShareText.Read : null, row.Write ? ShareText.Write : null, row.Send ? Send : null])
            .OfType<string>());

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var address = Address();
        var name = new Option<string?>("--name") { Description = "Sets the name that colleagues see" };
        var command = new Command("add", "Adds a shared mailbox. 'user remove' removes it") { address, name };
        command.SetExamples("shared-mailbox add info@example.test --name 'Customer service'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var wanted = new NewSharedMailbox(arguments.GetRequiredValue(address), arguments.GetValue(name));
            await client.SendAsync(
                HttpMethod.Post, "shared-mailboxes", wanted, SharedMailboxJson.Default.NewSharedMailbox,
                cancellationToken);
            terminal.Line($"The shared mailbox {wanted.Address} was added. Give it members with 'add-member'.");
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var domain = new Argument<string?>("domain")
        {
            Description = "Lists only those of this domain", Arity = ArgumentArity.ZeroOrOne,
        };
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the shared mailboxes") { domain, json };
        command.SetExamples("shared-mailbox list example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var rows = await client.ListAsync(
                new UrlQuery("search/users").Add("state", "shared").Add("domain", arguments.GetValue(domain))
                    .ToString(),
                SearchJson.Default.PageFoundUserView, cancellationToken);
            json.PrintListOr(arguments, rows, SearchJson.Default.FoundUserView, () => terminal.Table(
                ["Mailbox", "Name", "Storage"],
                [.. rows.Select(static row => new[] { row.Address, row.Name ?? "-", StorageText.Size(row.Octets) })],
                "There are no shared mailboxes."));
        });
    }

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var (address, json) = (Address(), JsonOption.ForObject(terminal));
        var command = new Command("show", "Shows a shared mailbox with its members") { address, json };
        command.SetExamples("shared-mailbox show info@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var view = await client.GetAsync(
                PathOf(arguments.GetRequiredValue(address)), SharedMailboxJson.Default.SharedMailboxView,
                cancellationToken);
            json.PrintOr(arguments, view, SharedMailboxJson.Default.SharedMailboxView, () =>
            {
                terminal.Line($"Mailbox: {view.Address}{(view.Suspended ? " (suspended)" : "")}");
                terminal.Line($"Name: {view.Name ?? "-"}");
                terminal.Line($"Copy sent mail: {(view.CopySent ? "on" : "off")}");
                terminal.Table(
                    ["Member", "Rights"], [.. view.Members.Select(static row => new[] { row.Member, AccessOf(row) })],
                    "The mailbox has no members.");
            });
        });
    }

    private static Command ConvertUser(Terminal terminal, AdminTarget target) => Conversion(
        terminal, target,
        new("convert", "Turns a user into a shared mailbox; deletes its passwords and second factors"), toShared: true);

    private static Command Revert(Terminal terminal, AdminTarget target) => Conversion(
        terminal, target, new("revert", "Turns a shared mailbox into a user, and removes its members"),
        toShared: false);

    private static Command Conversion(Terminal terminal, AdminTarget target, Command command, bool toShared)
    {
        var address = toShared ? CommandArguments.User() : Address();
        var (dryRun, confirmation) = (new DryRunOption(), new Confirmation());
        command.Add(address);
        command.Add(dryRun);
        confirmation.AddTo(command);
        command.SetExamples($"shared-mailbox {command.Name} info@example.test");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var name = arguments.GetRequiredValue(address);
            var path = $"{PathOf(name)}/{command.Name}";
            if (arguments.GetValue(dryRun))
            {
                var preview = await client.GetAsync($"{path}/preview", RenameJson.Default.RenameView, cancel);
                terminal.Line($"{name} would be a {(toShared ? "shared mailbox" : "user")}; nothing was changed.");
                DryRunOption.Print(terminal.Output, preview.References);
                return;
            }

            if (confirmation.IsAsked(arguments, terminal))
            {
                // A node of an earlier version has no preview.
                var preview = await client.FindAsync($"{path}/preview", RenameJson.Default.RenameView, cancel);
                DryRunOption.Print(terminal.Output, preview?.References);
            }

            confirmation.Require(
                arguments, terminal,
                toShared ? $"Delete the passwords of {name} and end its sessions?" : $"Remove all members of {name}?");
            await client.PostAsync(path, cancel);
            terminal.Line(toShared ? $"{name} is a shared mailbox. Give it members with 'add-member'."
                : $"{name} is a user without a password. Set one with 'user passwd'.");
        });
    }

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var address = Address();
        var copySent = new Option<string>("--copy-sent")
        {
            Description = "Copies the mail that members send as the mailbox to its Sent folder", Required = true,
        };
        copySent.AcceptOnlyFromAmong("on", "off");
        var command = new Command("set", "Changes the settings of a shared mailbox") { address, copySent };
        command.SetExamples("shared-mailbox set info@example.test --copy-sent on");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (mailbox, isOn) = (arguments.GetRequiredValue(address), arguments.GetValue(copySent) == "on");
            await client.SendAsync(
                HttpMethod.Patch, PathOf(mailbox), new SharedMailboxChange(isOn),
                SharedMailboxJson.Default.SharedMailboxChange, cancellationToken);
            terminal.Line($"Mail sent as {mailbox} is {(isOn ? "" : "not ")}copied to its Sent folder.");
        });
    }

    private static Command AddMember(Terminal terminal, AdminTarget target)
    {
        var (address, member) = (Address(), Member());
        var rights = new Option<string?>("--rights")
        {
            Description = "Grants some of read, write and send, separated by commas (default: all three)",
        };
        var command = new Command("add-member", "Adds a member, or changes a member's rights")
        {
            address, member, rights,
        };
        command.SetExamples(
            "shared-mailbox add-member info@example.test ann@example.test",
            "shared-mailbox add-member info@example.test '$sales' --rights read,send");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (mailbox, who) = (arguments.GetRequiredValue(address), arguments.GetRequiredValue(member));
            string[] known = [ShareText.Read, ShareText.Write, Send];
            var words = arguments.GetValue(rights)?.Split(',', StringSplitOptions.TrimEntries) ?? known;
            if (words.Except(known).FirstOrDefault() is { } unknown)
            {
                throw new CommandException(ExitCode.Usage, $"\"{unknown}\" is not a right. Use read, write or send.");
            }

            await client.SendAsync(
                HttpMethod.Put, $"{PathOf(mailbox)}/members/{AdminClient.Escape(who)}",
                new MemberRights(words.Contains(ShareText.Read), words.Contains(ShareText.Write), words.Contains(Send)),
                SharedMailboxJson.Default.MemberRights, cancellationToken);
            var person = who.Contains('@', StringComparison.Ordinal) ? who : "<the user's address>";
            terminal.Line($"{who} is a member of {mailbox}. The login name is {mailbox}*{person}");
        });
    }

    private static Command RemoveMember(Terminal terminal, AdminTarget target)
    {
        var (address, member) = (Address(), Member());
        var command = new Command("remove-member", "Removes a member, also from open sessions") { address, member };
        command.SetExamples("shared-mailbox remove-member info@example.test ann@example.test");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var (mailbox, who) = (arguments.GetRequiredValue(address), arguments.GetRequiredValue(member));
            await client.DeleteAsync($"{PathOf(mailbox)}/members/{AdminClient.Escape(who)}", cancellationToken);
            terminal.Line($"{who} is no longer a member of {mailbox}.");
        });
    }
}
