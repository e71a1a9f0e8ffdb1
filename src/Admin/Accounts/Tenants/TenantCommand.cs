using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Admin.Terms.Usage;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Accounts.Tenants;

internal static class TenantCommand
{
    private const string NameArgument = "name";

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "tenant", "Manages tenants, the customers who own domains", Add, List, Show, Set, Suspend, Resume, Remove);

    private static Argument<string> Name() => new(NameArgument) { Description = "The tenant's name" };

    private static Option<string?> TotalStorage() => new("--total-storage")
    {
        Description = $"Limits the storage of all mailboxes together. {LimitText.SizeForms}, none or inherit. "
            + "To limit each mailbox, use 'quota set --tenant'",
    };

    private static Option<string?> MaxUsers() => new("--max-users")
    {
        Description = "Limits the number of users, not counting each domain's postmaster. A number, none or inherit",
    };

    private static Option<string?> MaxDomains() => new("--max-domains")
    {
        Description = "Limits the number of domains. A number, none, or inherit for the plan's limit",
    };

    private static Option<string?> Dmarc()
    {
        var option = new Option<string?>("--dmarc")
        {
            Description = "Sets what happens to mail that fails DMARC: \"none\" only adds a header, \"junk\" delivers "
                + "it to Junk, and \"refuse\" is like \"junk\" but rejects it if the sender publishes p=reject. "
                + "Applies to listeners with SenderChecks \"Policy\"",
        };
        option.AcceptOnlyFromAmong("none", "junk", "refuse");
        return option;
    }

    private static Option<string?> SearchIndex()
    {
        var option = new Option<string?>("--search-index")
        {
            Description = "Keeps a full-text index that speeds up IMAP searches. Turning it off deletes the index",
        };
        option.AcceptOnlyFromAmong("on", "off");
        return option;
    }

    /// <summary>Returns null if the option was not given.</summary>
    private static bool? IsOn(string? word) => word is null ? null : word == "on";

    private static Command Add(Terminal terminal, AdminTarget target)
    {
        var (storage, users, dmarc, index) = (TotalStorage(), MaxUsers(), Dmarc(), SearchIndex());
        var (plan, domains) = (PlanCommand.PlanOption(), MaxDomains());
        var command = new Command(
            "add", "Adds a tenant; add its domains with 'domain add DOMAIN --tenant NAME'")
        {
            Name(), plan, storage, users, domains, dmarc, index,
        };
        command.SetExamples("tenant add 'Example Ltd' --total-storage 50G --max-users 20");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue<string>(NameArgument);
            await client.SendAsync(
                HttpMethod.Post, "tenants",
                new NewTenant(
                    name, arguments.GetValue(storage), arguments.GetValue(users), arguments.GetValue(dmarc),
                    IsOn(arguments.GetValue(index)))
                {
                    Plan = arguments.GetValue(plan),
                    MaxDomains = arguments.GetValue(domains),
                },
                TenantJson.Default.NewTenant, cancellationToken);
            terminal.Line($"Tenant {name} was added.");
        });
    }

    private static Command List(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForArray(terminal);
        var command = new Command("list", "Lists the tenants") { json };
        command.SetExamples("tenant list");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var tenants = await client.ListAsync("tenants", TenantJson.Default.PageTenantView, cancellationToken);
            json.PrintListOr(arguments, tenants, TenantJson.Default.TenantView, () => terminal.Table(
                ["Tenant", "State", "Domains", "Total storage", "User limit", "DMARC"],
                [.. tenants.Select(row => new[]
                {
                    row.Name, State(row), row.Domains.ToString(CultureInfo.InvariantCulture), Storage(row), Users(row),
                    row.Dmarc,
                })],
                "There is no tenant yet."));
        });
    }

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("show", "Shows a tenant with its limits, usage and domains") { Name(), json };
        command.SetExamples("tenant show 'Example Ltd'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue<string>(NameArgument);
            var tenant = await client.GetAsync(Path(name), TenantJson.Default.TenantView, cancellationToken);
            if (arguments.GetValue(json))
            {
                terminal.Json(tenant, TenantJson.Default.TenantView);
                return;
            }

            var domains = await UsageCommand.ReadAsync(
                client, new UrlQuery("usage").Add("tenant", name), cancellationToken);
            var (used, users) = (domains.Sum(row => row.Octets), domains.Sum(row => row.Users));
            terminal.Table(["", ""], [
                ["Name", tenant.Name],
                ["State", State(tenant)],
                ["Storage", $"{StorageText.Size(used)} of {Storage(tenant)}"],
                ["Users", string.Create(CultureInfo.InvariantCulture, $"{users} of {Users(tenant)}")],
                ["DMARC", tenant.Dmarc],
                ["Search index", tenant.SearchIndex ? "on" : "off"],
                ["Id", tenant.Id ?? "-"],
                ["Plan", tenant.Plan ?? "-"],
                ["Domains", tenant.MaxDomains is { } max ? $"{tenant.Domains} of {max}" : $"{tenant.Domains}"],
                .. domains.Select(row => new[] { "", row.Name }),
            ], "");
        });
    }

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var (storage, users, dmarc, index) = (TotalStorage(), MaxUsers(), Dmarc(), SearchIndex());
        var (plan, domains) = (PlanCommand.PlanOption(), MaxDomains());
        var command = new Command("set", "Changes the given settings of a tenant and leaves the others unchanged")
        {
            Name(), plan, storage, users, domains, dmarc, index,
        };
        command.Validators.Add(result =>
        {
            if (((string?[])[
                result.GetValue(storage), result.GetValue(users), result.GetValue(dmarc), result.GetValue(index),
                result.GetValue(plan), result.GetValue(domains),
            ]).All(static value => value is null))
            {
                result.AddError(
                    "Name what to set: --total-storage, --max-users, --max-domains, --plan, --dmarc or "
                    + "--search-index.");
            }
        });
        command.SetExamples(
            "tenant set 'Example Ltd' --max-users 30", "tenant set 'Example Ltd' --plan basic",
            "tenant set 'Example Ltd' --dmarc refuse");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue<string>(NameArgument);
            await client.SendAsync(
                HttpMethod.Patch, Path(name),
                new TenantChange(
                    null, arguments.GetValue(storage), arguments.GetValue(users), arguments.GetValue(dmarc),
                    IsOn(arguments.GetValue(index)))
                {
                    Plan = arguments.GetValue(plan),
                    MaxDomains = arguments.GetValue(domains),
                },
                TenantJson.Default.TenantChange, cancellationToken);
            terminal.Line($"The settings of {name} were changed.");
        });
    }

    private static Command Suspend(Terminal terminal, AdminTarget target) => SetSuspended(
        terminal, target, "suspend", isSuspended: true,
        "Blocks logins and refuses new mail for all users of a tenant; stored mail is kept",
        "is suspended: its users cannot log in, and mail for them is refused.");

    private static Command Resume(Terminal terminal, AdminTarget target) => SetSuspended(
        terminal, target, "resume", isSuspended: false, "Ends the suspension of a tenant", "is active again.");

    private static Command SetSuspended(
        Terminal terminal, AdminTarget target, string verb, bool isSuspended, string description, string done)
    {
        var command = new Command(verb, description) { Name() };
        command.SetExamples($"tenant {verb} 'Example Ltd'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue<string>(NameArgument);
            await client.SendAsync(
                HttpMethod.Patch, Path(name), new TenantChange(isSuspended), TenantJson.Default.TenantChange,
                cancellationToken);
            terminal.Line($"Tenant {name} {done}");
        });
    }

    private static Command Remove(Terminal terminal, AdminTarget target)
    {
        var dryRun = new DryRunOption();
        var command = new Command("remove", "Removes a tenant that has no domains") { Name(), dryRun };
        command.SetExamples("tenant remove 'Example Ltd'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var name = arguments.GetRequiredValue<string>(NameArgument);
            if (arguments.GetValue(dryRun))
            {
                await DryRunOption.PreviewRemovalAsync(client, Path(name), terminal, cancellationToken);
                return;
            }

            await client.DeleteAsync(Path(name), cancellationToken);
            terminal.Line($"Tenant {name} was removed.");
        });
    }

    private static string Path(string name) => $"tenants/{AdminClient.Escape(name)}";

    private static string State(TenantView tenant) =>
        tenant.Terminated ? "terminated" : tenant.Suspended ? "suspended" : tenant.Locked ? "locked" : "active";

    private static string Storage(TenantView tenant) =>
        tenant.TotalOctets is { } octets ? StorageText.Size(octets) : "unlimited";

    private static string Users(TenantView tenant) =>
        tenant.MaxUsers?.ToString(CultureInfo.InvariantCulture) ?? "unlimited";
}
