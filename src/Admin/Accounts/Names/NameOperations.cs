using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.Names;

/// <summary>Manages the full names of users. Colleagues rely on them, so users cannot change their own.</summary>
internal sealed class NameOperations(CallerDirectory lookup, UserStore users)
{
    public static Refusal? Check(string? name)
    {
        if (name is null || PersonName.IsValid(name))
        {
            return null;
        }

        return Refusal.Invalid("The name", $"Use at most {PersonName.LengthMax} characters and no control characters.");
    }

    /// <summary>Returns null if the user can be given that name.</summary>
    public static Refusal? Check(AccountRecord user, string? name)
    {
        if (Check(name) is { } invalid)
        {
            return invalid;
        }

        if (user.DirectoryKey is not null && PersonName.Clean(name) != user.DisplayName)
        {
            return Refusal.Conflict(
                "The name is kept in a directory",
                $"Change the name of {user.Address} in the organization's LDAP or Active Directory.");
        }

        return null;
    }

    public Task<Outcome<NameView>> FindAsync(Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken)
            .SelectAsync(static user => new NameView(user.DisplayName ?? ""));

    public Task<Refusal?> SetAsync(Caller caller, string address, string text, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancellationToken).Validate(() => Check(text))
        .RunAsync(async user =>
        {
            var name = PersonName.Clean(text);
            if (name == user.DisplayName)
            {
                return null;
            }

            if (Check(user, text) is { } refusal)
            {
                return refusal;
            }

            using var audit = caller.Audit("user.name", user).Set("name", user.DisplayName, name);
            return Refusal.From(await users.SetNameAsync(user, name, cancellationToken), "user", address);
        });
}
