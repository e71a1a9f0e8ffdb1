using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Autoconfig;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>Starts the imports of many users. A refused row does not affect the others.</summary>
internal sealed class OldAccountOperations(OldMailOperations imports, OldServerOperations servers)
{
    public const int RowsMax = 1000;

    /// <summary>The searches run one after the other, and each can take ten seconds.</summary>
    private const int SearchesMax = 5;

    public async Task<Outcome<OldAccountResults>> StartAsync(
        Caller caller, OldAccountList list, CancellationToken cancel)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (list.Accounts.Count is 0 or > RowsMax || list.Accounts.Any(static account => account is null))
        {
            return Refusal.Invalid("The list", $"List between 1 and {RowsMax} accounts.");
        }

        List<Refusal?> obstacles = [];
        foreach (var account in list.Accounts)
        {
            obstacles.Add(await imports.CheckAsync(caller, account.Address, cancel));
        }

        // Such a list has the old addresses in the wrong column, or is another tenant's.
        if (obstacles.TrueForAll(static obstacle => obstacle?.Kind == RefusalKind.NotFound))
        {
            return obstacles[0]!;
        }

        var rowsByUser = list.Accounts.ToLookup(
            static account => DomainName.FoldAddress(account.Address), StringComparer.OrdinalIgnoreCase);
        Dictionary<string, Outcome<OldServerView>> found = [];
        List<OldAccountResult> results = [];
        foreach (var (account, obstacle) in list.Accounts.Zip(obstacles))
        {
            if (obstacle is not null)
            {
                results.Add(Refuse(account, obstacle.Detail));
            }
            else if (rowsByUser[DomainName.FoldAddress(account.Address)].Skip(1).Any())
            {
                results.Add(Refuse(account, "The user is listed twice, but can run only one import at a time."));
            }
            else
            {
                results.Add(await StartAsync(caller, account, found, list.DryRun, cancel));
            }
        }

        return new OldAccountResults(results);
    }

    private static string OldAddressOf(OldAccount account) =>
        account.OldAddress ?? ClientAddress.Parse(account.User)?.Address ?? account.Address;

    private static OldAccountResult Refuse(OldAccount account, string reason) => new(
        account.Line, account.Address, account.Server, account.User ?? OldAddressOf(account), OldAccountResult.Refused,
        reason);

    /// <param name="found">The servers of the domains that earlier rows have searched.</param>
    private async Task<OldAccountResult> StartAsync(
        Caller caller, OldAccount account, Dictionary<string, Outcome<OldServerView>> found, bool isDryRun,
        CancellationToken cancel)
    {
        if ((await imports.ShowAsync(caller, account.Address, cancel)).Value is { IsActive: true } running)
        {
            return new(account.Line, account.Address, running.Server, running.User, OldAccountResult.Running);
        }

        var login = await FindLoginAsync(caller, account, found, cancel);
        if (login.IsRefused)
        {
            return Refuse(account, login.Refusal.Detail);
        }

        if (OldServerOperations.ProviderOf(login.Value.Server) == KnownProvider.Microsoft)
        {
            return Refuse(account, OldServerOperations.Microsoft.Detail);
        }

        if (!isDryRun && (await imports.StartAsync(caller, account.Address, login.Value, cancel)).Refusal is { } failed)
        {
            return Refuse(account, failed.Detail);
        }

        return new(
            account.Line, account.Address, login.Value.Server, login.Value.User,
            isDryRun ? OldAccountResult.Ready : OldAccountResult.Started);
    }

    private async Task<Outcome<OldMailLogin>> FindLoginAsync(
        Caller caller, OldAccount account, Dictionary<string, Outcome<OldServerView>> found, CancellationToken cancel)
    {
        var oldAddress = OldAddressOf(account);
        if (account.Server is { } given)
        {
            return new OldMailLogin(given, account.User ?? oldAddress, account.Password);
        }

        if (ClientAddress.Parse(oldAddress) is not { } old)
        {
            return OldServerOperations.NotFound;
        }

        if (!found.TryGetValue(old.Domain, out var search))
        {
            if (found.Count == SearchesMax)
            {
                return Refusal.Invalid("The server", "The list has too many old domains. Enter the server.");
            }

            search = await servers.FindAsync(caller, account.Address, old.Address, cancel);
            found[old.Domain] = search;
        }

        if (search.IsRefused)
        {
            return search.Refusal;
        }

        if (search.Value.FindObstacle() is { } obstacle)
        {
            return obstacle;
        }

        var user = account.User ?? AutoconfigReader.Fill(search.Value.LoginPattern, old.Address);
        return new OldMailLogin(search.Value.Server!, user, account.Password);
    }
}
