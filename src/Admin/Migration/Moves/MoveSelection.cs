using System.CommandLine;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Domains;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Migration.Moves;

/// <summary>The arguments with which the "move" commands select users: addresses, domains, or a tenant.</summary>
internal sealed class MoveSelection
{
    private readonly Argument<string[]> _names = new("names")
    {
        Description = "Addresses of users, or domains for all their users", Arity = ArgumentArity.ZeroOrMore,
    };

    private readonly Option<string?> _tenant = new("--tenant") { Description = "Selects all users of this tenant" };

    public MoveSelection(Command command)
    {
        command.Add(_names);
        command.Add(_tenant);
        command.Validators.Add(result =>
        {
            if (result.GetValue(_names) is not [_, ..] && result.GetValue(_tenant) is null)
            {
                result.AddError("Name a user or a domain, or use --tenant.");
            }
        });
    }

    /// <summary>
    /// Returns each selected user once. A domain's postmaster is left out unless it has a password or a state, because
    /// it is created with the domain and seldom has a mailbox on the other server.
    /// </summary>
    public async Task<List<UserView>> FindAsync(AdminClient client, ParseResult arguments, CancellationToken cancel)
    {
        List<UserView> users = [];
        foreach (var each in await NamesAsync(client, arguments, cancel))
        {
            var escaped = AdminClient.Escape(each);
            users.AddRange(each.Contains('@', StringComparison.Ordinal)
                ? [await client.GetAsync($"users/{escaped}", UserJson.Default.UserView, cancel)]
                : (await client.ListAsync($"domains/{escaped}/users", UserJson.Default.PageUserView, cancel))
                    .Where(IsIncluded));
        }

        return [.. users.DistinctBy(static user => user.Number)];
    }

    public string? TenantOf(ParseResult arguments) => arguments.GetValue(_tenant);

    /// <summary>Returns the given addresses and domains, and the domains of the tenant.</summary>
    public async Task<List<string>> NamesAsync(AdminClient client, ParseResult arguments, CancellationToken cancel)
    {
        List<string> names = [.. arguments.GetValue(_names) ?? []];
        if (arguments.GetValue(_tenant) is { } name)
        {
            var tenant = await client.GetAsync(
                $"tenants/{AdminClient.Escape(name)}", TenantJson.Default.TenantView, cancel);
            names.AddRange((await client.ListAsync("domains", DomainJson.Default.PageDomainView, cancel))
                .Where(domain => domain.Tenant == tenant.Name).Select(static domain => domain.Name));
        }

        return names;
    }

    public static bool IsIncluded(UserView user) =>
        user.CanLogIn || user.Shared || user.Move is not null || !IsPostmaster(user);

    private static bool IsPostmaster(UserView user) =>
        user.Address.StartsWith($"{AddressName.Postmaster}@", StringComparison.OrdinalIgnoreCase);
}
