using System.CommandLine;
using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Admin.Terms.Quotas;

internal static class QuotaCommand
{
    private const string Values = "none, or inherit (from the domain, the tenant or the configuration)";
    private const string NameArgument = "name";
    private const string TenantOption = "--tenant";

    public static void AddTo(AdminCommands commands) => commands.AddGroup(
        "quota", "Manages storage quotas and retention times", Show, Set, Enforce);

    private static Argument<string?> Name() => new(NameArgument)
    {
        Description = "A mailbox (name@domain) or a domain",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static Option<string?> Tenant() =>
        new(TenantOption) { Description = "Selects this tenant instead of a mailbox or a domain" };

    private static Command Show(Terminal terminal, AdminTarget target)
    {
        var json = JsonOption.ForObject(terminal);
        var command = new Command("show", "Shows the limits in force and where each comes from")
        {
            Name(), Tenant(), json,
        };
        RequireOneName(command);
        command.SetExamples("quota show ann@example.test", "quota show --tenant 'Example Ltd'");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var quota = await client.GetAsync(Path(arguments), QuotaJson.Default.QuotaView, cancellationToken);
            json.PrintOr(arguments, quota, QuotaJson.Default.QuotaView, () => terminal.Table(["", "", "From"], [
                ["Name", quota.Name, ""],
                .. Rows("Storage", quota.Storage, static value => value is { } size ? Size(size) : "unlimited"),
                ["Warning", quota.Warning.Value is { } percent ? $"at {percent} %" : "none", quota.Warning.From],
                .. Rows("Retention", quota.Retention, Days),
                .. Used(quota),
            ], ""));
        });
    }

    private static Command Set(Terminal terminal, AdminTarget target)
    {
        var storage = new Option<string?>("--storage") { Description = $"{LimitText.SizeForms}, {Values}" };
        var warning = new Option<string?>("--warning")
        {
            Description = $"The percentage of the quota at which the user is warned, {Values}",
        };
        var retention = new Option<string?>("--retention")
        {
            Description = $"How long mail stays in INBOX: a number of days, a period such as 4w or 1y, {Values}",
        };
        var command = new Command("set", "Sets the given limits and leaves the others unchanged")
        {
            Name(), Tenant(), storage, warning, retention,
        };
        RequireOneName(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(storage) is null && result.GetValue(warning) is null
                && result.GetValue(retention) is null)
            {
                result.AddError("Name what to set: --storage, --warning or --retention.");
            }
        });
        command.SetExamples(
            "quota set ann@example.test --storage 5G --warning 90",
            "quota set example.test --retention 365");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            var limits = new NewLimits(
                arguments.GetValue(storage), arguments.GetValue(warning), arguments.GetValue(retention));
            await client.SendAsync(
                HttpMethod.Patch, Path(arguments), limits, QuotaJson.Default.NewLimits, cancellationToken);
            var name = arguments.GetValue<string?>(TenantOption) ?? arguments.GetValue<string?>(NameArgument);
            terminal.Line($"The limits of {name} were set.");
        });
    }

    private static Command Enforce(Terminal terminal, AdminTarget target)
    {
        var domain = new Argument<string?>(NameArgument) { Description = "A domain", Arity = ArgumentArity.ZeroOrOne };
        var confirm = new Option<string?>("--confirm")
        {
            HelpName = "code",
            Description = "Applies the preview that printed this code, which deletes the older mail",
        };
        var json = JsonOption.ForObject(terminal);
        var command = new Command("enforce", "Shortens a tenant's retention times to the host's, after a preview")
        {
            domain, Tenant(), confirm, json,
        };
        RequireOneName(command);
        command.SetExamples(
            "quota enforce --tenant 'Example Ltd'", "quota enforce example.test --confirm 3f9a0c12b7de");
        return target.Bind(command, async (client, arguments, cancellationToken) =>
        {
            if (arguments.GetValue(domain)?.Contains('@') == true)
            {
                throw new CommandException(ExitCode.Usage, "For one mailbox, use \"quota set --retention\".");
            }

            var code = arguments.GetValue(confirm);
            var query = new UrlQuery($"{Path(arguments)}/enforce").Add("confirm", code);
            var view = await client.PostAsync(query.ToString(), QuotaJson.Default.EnforcementView, cancellationToken);
            json.PrintOr(arguments, view, QuotaJson.Default.EnforcementView, () => Print(terminal, view, code));
        });
    }

    private static void Print(Terminal terminal, EnforcementView view, string? code)
    {
        terminal.Table(
            ["Name", "Retention", "Shortened to"],
            [.. view.Shortened.Select(static one => (string[])[one.Name, Days(one.Days), Days(one.HostDays)])],
            "No retention time is longer than the host's.");
        if (view.Shortened.Count > 0)
        {
            terminal.Line(code is null
                ? $"Nothing was changed. To delete the older mail, repeat this with --confirm {view.Confirmation}"
                : "The retention times were shortened.");
        }
    }

    private static string Days(long? retention) => retention is { } days ? $"{days} days" : "forever";

    private static void RequireOneName(Command command) => command.Validators.Add(result =>
    {
        if (result.GetValue<string?>(NameArgument) is null == result.GetValue<string?>(TenantOption) is null)
        {
            result.AddError("Name one mailbox or domain, or a --tenant.");
        }
    });

    private static string Path(ParseResult arguments)
    {
        var given = (arguments.GetValue<string?>(TenantOption), arguments.GetValue<string?>(NameArgument));
        var (kind, name) = given switch
        {
            ({ } tenant, _) => ("tenants", tenant),
            (_, { } mailbox) when mailbox.Contains('@') => ("mailboxes", mailbox),
            var (_, domain) => ("domains", domain!),
        };
        return $"quotas/{kind}/{AdminClient.Escape(name)}";
    }

    private static IEnumerable<string[]> Rows(string title, LimitView limit, Func<long?, string> write)
    {
        yield return [title, write(limit.Value), limit.From];
        if (limit.OfTenant() is { } own)
        {
            yield return ["  set by the host", write(limit.HostValue), limit.OfHost().From];
            yield return ["  set by the tenant", write(own.Value), own.From];
        }
    }

    private static IEnumerable<string[]> Used(QuotaView quota)
    {
        if (quota.UsedOctets is { } used)
        {
            yield return ["Used", quota.UsedPercent is { } percent ? $"{Size(used)}, {percent} %" : Size(used), ""];
        }
    }

    private static string Size(long octets) => octets < 1024
        ? StorageText.Size(octets)
        : string.Create(CultureInfo.InvariantCulture, $"{StorageText.Size(octets)} ({octets:N0} octets)");
}
