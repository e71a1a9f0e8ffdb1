using System.CommandLine;
using System.Globalization;
using System.Text.Json.Serialization.Metadata;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Commands;

namespace MailCluster.Admin.Sharing.Groups;

/// <summary>The command "group".</summary>
internal static class GroupCommand
{
    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "group", "Manages groups of users, which can receive rights and have an address", Add, List, Show, Set, Rename,
        AddMember, RemoveMember, Remove);

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var (name, tenant, address, writers) = (Name(), Tenant(), Address(), Writers());
        var members = new Argument<string[]>("member")
        {
            Description = "The addresses of the first members",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var command = new Command("add", "Adds a group") { name, members, tenant, address, writers };
        command.SetExamples(
            "group add Sales ann@example.test bob@example.test --tenant acme",
            "group add Staff ann@example.test --address staff@example.test --writers tenant");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var group = new NewGroup(
                arguments.GetRequiredValue(name), arguments.GetValue(address), arguments.GetValue(writers),
                arguments.GetValue(members));
            var added = await client.PostAsync(
                await PathAsync(client, arguments.GetValue(tenant), null, cancel), group, GroupJson.Default.NewGroup,
                GroupJson.Default.GroupView, cancel);
            terminal.Line($"Group {added.Name} was added.");
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var (tenant, json) = (Tenant(), JsonOption.ForArray(terminal));
        var command = new Command("list", "Lists the groups of a tenant") { tenant, json };
        command.SetExamples("group list --tenant acme");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var groups = await client.ListAsync(
                await PathAsync(client, arguments.GetValue(tenant), null, cancel), GroupJson.Default.PageGroupView,
                cancel);
            json.PrintListOr(arguments, groups, GroupJson.Default.GroupView, () => terminal.Table(
                ["Group", "Members", "Address", "Writers", "Source"],
                [
                    .. groups.Select(static group => new[]
                    {
                        group.Name, group.MemberCount.ToString(CultureInfo.InvariantCulture),
                        string.Join(", ", group.Addresses), group.Writers, SourceOf(group),
                    }),
                ],
                "The tenant has no groups."));
        });
    }

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var (name, tenant, json) = (Name(), Tenant(), JsonOption.ForObject(terminal));
        var command = new Command("show", "Shows a group with its members") { name, tenant, json };
        command.SetExamples("group show Sales --tenant acme");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var path = await PathAsync(client, arguments.GetValue(tenant), arguments.GetRequiredValue(name), cancel);
            var group = await client.GetAsync(path, GroupJson.Default.GroupView, cancel);
            json.PrintOr(arguments, group, GroupJson.Default.GroupView, () =>
            {
                terminal.Line($"Group: {group.Name}");
                terminal.Line($"Source: {SourceOf(group)}");
                terminal.Line($"Address: {string.Join(", ", group.Addresses.DefaultIfEmpty("none"))}");
                terminal.Line($"Writers: {group.Writers}");
                terminal.Line($"Members: {string.Join(", ", group.Members!.DefaultIfEmpty("none"))}");
                terminal.Line($"Id: {group.Id}");
            });
        });
    }

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var (name, tenant, address, writers) = (Name(), Tenant(), Address(), Writers());
        var dryRun = new DryRunOption();
        var command = new Command("set", "Changes the address of a group, or who may write to it")
        {
            name, tenant, address, writers, dryRun,
        };
        command.SetExamples(
            "group set Sales --address sales@example.test --writers members", "group set Sales --address none");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var change = new GroupChange(null, arguments.GetValue(address), arguments.GetValue(writers));
            if (change is { Address: null, Writers: null })
            {
                throw new CommandException(ExitCode.Usage, "Give --address or --writers.");
            }

            var path = await PathAsync(client, arguments.GetValue(tenant), arguments.GetRequiredValue(name), cancel);
            if (arguments.GetValue(dryRun))
            {
                await PreviewAsync(client, terminal, path, change, GroupJson.Default.GroupChange, cancel);
                return;
            }

            await client.SendAsync(HttpMethod.Patch, path, change, GroupJson.Default.GroupChange, cancel);
            var group = await client.GetAsync(path, GroupJson.Default.GroupView, cancel);
            terminal.Line(group.Addresses.Count == 0 ? $"Group {group.Name} has no address."
                : $"Group {group.Name} gets the mail for {string.Join(", ", group.Addresses)}. "
                    + $"Writers: {group.Writers}.");
        });
    }

    private static Command Rename(Terminal terminal, AdminTarget target)
    {
        var (name, tenant) = (Name(), Tenant());
        var next = new Argument<string>("new-name") { Description = "The group's new name" };
        var dryRun = new DryRunOption();
        var command = new Command("rename", "Renames a group, which keeps its rights and its address")
        {
            name, next, tenant, dryRun,
        };
        command.SetExamples("group rename Sales Retail --tenant acme");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var (before, after) = (arguments.GetRequiredValue(name), arguments.GetRequiredValue(next));
            var path = await PathAsync(client, arguments.GetValue(tenant), before, cancel);
            if (arguments.GetValue(dryRun))
            {
                await PreviewAsync(client, terminal, path, new(after), GroupJson.Default.GroupChange, cancel);
                return;
            }

            await client.SendAsync(HttpMethod.Patch, path, new(after), GroupJson.Default.GroupChange, cancel);
            terminal.Line($"Group {before} was renamed to {after}.");
        });
    }

    private static Command AddMember(Terminal terminal, AdminTarget target) =>
        Members(terminal, target, new("add-member", "Adds users to a group"), adds: true);

    private static Command RemoveMember(Terminal terminal, AdminTarget target) => Members(
        terminal, target, new("remove-member", "Removes users from a group, who lose its rights at once"), adds: false);

    private static Command Members(Terminal terminal, AdminTarget target, Command command, bool adds)
    {
        var (name, tenant) = (Name(), Tenant());
        var members = new Argument<string[]>("member")
        {
            Description = "The addresses of the users",
            Arity = ArgumentArity.OneOrMore,
        };
        var dryRun = new DryRunOption();
        command.Add(name);
        command.Add(members);
        command.Add(tenant);
        command.Add(dryRun);
        command.SetExamples($"group {command.Name} Sales carol@example.test --tenant acme");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var (group, users) = (arguments.GetRequiredValue(name), arguments.GetRequiredValue(members));
            var path = await PathAsync(client, arguments.GetValue(tenant), group, cancel) + "/members";
            var change = adds ? new(Add: users) : new GroupMembersChange(Remove: users);
            if (arguments.GetValue(dryRun))
            {
                await PreviewAsync(client, terminal, path, change, GroupJson.Default.GroupMembersChange, cancel);
                return;
            }

            await client.SendAsync(HttpMethod.Patch, path, change, GroupJson.Default.GroupMembersChange, cancel);
            terminal.Line($"{(adds ? "Added to" : "Removed from")} group {group}: {string.Join(", ", users)}.");
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var (name, tenant, confirmation) = (Name(), Tenant(), new Confirmation());
        var dryRun = new DryRunOption();
        var command = new Command("remove", "Removes a group with its address and its rights") { name, tenant, dryRun };
        confirmation.AddTo(command);
        command.SetExamples("group remove Sales --tenant acme");
        return target.Bind(command, async (client, arguments, cancel) =>
        {
            var group = arguments.GetRequiredValue(name);
            var path = await PathAsync(client, arguments.GetValue(tenant), group, cancel);
            if (arguments.GetValue(dryRun))
            {
                await DryRunOption.PreviewRemovalAsync(client, path, terminal, cancel);
                return;
            }

            if (confirmation.IsAsked(arguments, terminal))
            {
                await DryRunOption.PrintReferencesAsync(client, path, terminal.Output, cancel);
            }

            confirmation.Require(arguments, terminal, $"Remove the group {group} and all its rights?");
            await client.DeleteAsync(path, cancel);
            terminal.Line($"Group {group} was removed.");
        });
    }

    private static async Task PreviewAsync<T>(
        AdminClient client, Terminal terminal, string path, T change, JsonTypeInfo<T> type, CancellationToken cancel)
    {
        var preview = await client.PostAsync($"{path}/preview", change, type, RenameJson.Default.RenameView, cancel);
        terminal.Line("The group can be changed in this way; nothing was changed.");
        DryRunOption.Print(terminal.Output, preview.References);
    }

    private static string SourceOf(GroupView group) => group.FromDirectory ? "directory" : "local";

    private static Argument<string> Name() => new("name") { Description = "The group's name" };

    private static Option<string> Tenant() => new("--tenant")
    {
        HelpName = "name",
        Description = "Names the group's tenant. It is needed if you manage more than one",
    };

    private static Option<string> Address() => new("--address")
    {
        Description = $"Sets the address whose mail all members get, or {GroupText.NoAddress}",
    };

    private static Option<string> Writers() => new("--writers")
    {
        HelpName = "who",
        Description = $"Sets who may send mail to the address: {GroupText.WritersForms}",
    };

    /// <param name="group">Null for the path of the list.</param>
    private static async Task<string> PathAsync(
        AdminClient client, string? tenant, string? group, CancellationToken cancellationToken)
    {
        tenant ??= await client.GetAsync("tenants?limit=2", TenantJson.Default.PageTenantView, cancellationToken)
            is { Items: [var only] } ? only.Name
            : throw new CommandException(ExitCode.Usage, "Name the tenant with --tenant.");
        return $"tenants/{AdminClient.Escape(tenant)}/groups" + (group is null ? "" : $"/{AdminClient.Escape(group)}");
    }
}
