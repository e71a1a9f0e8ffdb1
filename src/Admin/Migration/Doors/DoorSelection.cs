using System.CommandLine;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains;

namespace MailCluster.Admin.Migration.Doors;

/// <summary>The arguments with which the "door" commands select domains.</summary>
internal sealed class DoorSelection
{
    private readonly Argument<string[]> _names = new("domains")
    {
        Description = "Hosted domains", Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<string?> _tenant = new("--tenant") { Description = "Selects all domains of this tenant" };
    private readonly Option<bool> _all = new("--all") { Description = "Selects all domains that the host has now" };

    public DoorSelection(Command command)
    {
        command.Add(_names);
        command.Add(_tenant);
        command.Add(_all);
        command.Validators.Add(result =>
        {
            if (result.GetValue(_names) is not [_, ..] && result.GetValue(_tenant) is null && !result.GetValue(_all))
            {
                result.AddError("Name a domain, or use --tenant or --all.");
            }
        });
    }

    public async Task<List<string>> FindAsync(AdminClient client, ParseResult arguments, CancellationToken cancel)
    {
        List<string> names = [.. arguments.GetValue(_names) ?? []];
        string? tenant = null;
        if (arguments.GetValue(_tenant) is { } name)
        {
            var path = $"tenants/{AdminClient.Escape(name)}";
            tenant = (await client.GetAsync(path, TenantJson.Default.TenantView, cancel)).Name;
        }

        var isAll = arguments.GetValue(_all);
        if (isAll || tenant is not null)
        {
            var domains = await client.ListAsync("domains", DomainJson.Default.PageDomainView, cancel);
            names.AddRange(domains.Where(domain => isAll || domain.Tenant == tenant).Select(static one => one.Name));
        }

        if (names.Count == 0)
        {
            throw new CommandException(ExitCode.Refused, "No domain is selected.");
        }

        return [.. names.Distinct(StringComparer.OrdinalIgnoreCase)];
    }
}
