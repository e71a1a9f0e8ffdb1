using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.UserImports;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;

namespace MailCluster.Import.Users;

/// <summary>Has the node compare, or update, the logins of the listed users that exist already.</summary>
/// <param name="request">The options of the request, without its users.</param>
internal sealed class LoginComparison(AdminClient client, UserList list, LoginList request)
{
    /// <param name="hashed">The rows to compare, without clear-text passwords.</param>
    /// <exception cref="CommandException">The node refuses or does not answer.</exception>
    public async Task<LoginReport> RunAsync(IEnumerable<ImportedUserRow> hashed, CancellationToken cancel)
    {
        try
        {
            var comparable = await HashWithStoredSaltsAsync(cancel);
            var users = hashed.Select(row => new ListedLogin(
                row.Address, comparable.GetValueOrDefault(row.Address) ?? row.Password,
                list.WithoutStatus.Contains(row.Line) ? null : row.Suspended,
                row.Password is null && list.LockedPasswords.Contains(row.Line), row.Line));
            return await SendAsync(request with { Users = [.. users] }, cancel);
        }
        catch (CommandException fault) when (!request.Update)
        {
            // The import has succeeded. The caller may be a tenant, or the node may have the previous version.
            return new([], [new(0, $"the logins of existing users were not compared: {fault.Message}")], []);
        }
    }

    /// <summary>With a fresh salt, an unchanged clear-text password would look like a new one.</summary>
    private async Task<Dictionary<string, string>> HashWithStoredSaltsAsync(CancellationToken cancel)
    {
        Dictionary<string, string> clear = [];
        foreach (var row in list.Users.Where(static row => row.Password is not null))
        {
            if (ForeignPassword.Parse(row.Password!, out _) is ForeignPassword.Clear given)
            {
                clear[row.Address] = given.Password;
            }
        }

        if (clear.Count == 0)
        {
            return [];
        }

        var users = list.Users.Where(row => clear.ContainsKey(row.Address))
            .Select(static row => new ListedLogin(row.Address, Line: row.Line));
        var stored = await SendAsync(new([.. users], request.Tenant), cancel);
        return stored.Salts.AsParallel().WithCancellation(cancel)
            .Select(each => (each.Address, Keys: ScramSha256.Derive(clear[each.Address], each.Salt, each.Iterations)))
            .ToDictionary(static each => each.Address, static each => ScramKeysText.Write(each.Keys));
    }

    private Task<LoginReport> SendAsync(LoginList logins, CancellationToken cancel) => client.PostAsync(
        "imports/logins", logins, UserImportJson.Default.LoginList, UserImportJson.Default.LoginReport, cancel);
}
