using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Calendars;

namespace MailCluster.Admin.Sharing.Shares;

/// <param name="Name">A user's full name, or null.</param>
internal sealed record GranteeChoice(string Identifier, string? Name = null);

/// <param name="IsComplete">False if there are more, or if the caller may not list the tenant's users.</param>
internal sealed record GranteeChoices(IReadOnlyList<GranteeChoice> Items, bool IsComplete);

/// <summary>Finds the users and groups that a caller can choose for a share or a membership.</summary>
internal sealed class GranteeSearch(CallerDirectory lookup, DirectorySearch search, TenantBookStore books)
{
    /// <summary>The limit for users, and that for groups.</summary>
    public const int ChoicesMax = 200;

    private const int TextLengthMax = 320;

    /// <param name="address">The owner of the mailbox.</param>
    /// <param name="text">A part of a name or an address, or null for all.</param>
    public Task<Outcome<GranteeChoices>> FindAsync(
        Caller caller, string address, string? text, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeMailbox, address, cancellationToken)
        .RunAsync<GranteeChoices>(async owner =>
        {
            var isUser = caller.Role == Role.User;
            if ((text is not null && (text.Length > TextLengthMax || text.Any(char.IsControl)))
                || (isUser && !await books.IsOpenAsync(owner.Tenant, cancellationToken)))
            {
                return new GranteeChoices([], IsComplete: false);
            }

            var users = await search.FindUsersAsync(
                new(text, owner.Tenant, null, null, ChoicesMax + 1) { OnlyVisible = isUser }, cancellationToken);
            var groups = await search.FindGroupsAsync(
                owner.Tenant, text?.TrimStart(Grantee.GroupMark), ChoicesMax + 1, cancellationToken);
            return new GranteeChoices(
                [
                    .. users.Take(ChoicesMax)
                        .Where(user => user.Id != owner.Id && IsPerson(user) && !(isUser && user.IsSuspended))
                        .Select(static user => new GranteeChoice(user.Address, user.Name))
                        .OrderBy(static user => user.Name ?? user.Identifier, StringComparer.OrdinalIgnoreCase),
                    .. groups.Take(ChoicesMax).Select(static name => new GranteeChoice(Grantee.GroupMark + name)),
                    new(Grantee.Anyone),
                ],
                users.Length <= ChoicesMax && groups.Length <= ChoicesMax);
        });

    /// <summary>Every domain has a postmaster, which is nobody's login until it gets a password.</summary>
    private static bool IsPerson(FoundUser user) => !user.IsShared && (user.HasPassword
        || !user.Address.StartsWith($"{AddressName.Postmaster}@", StringComparison.OrdinalIgnoreCase));
}
