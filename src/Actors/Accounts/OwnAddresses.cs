using MailCluster.Actors.Storage;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Decides which addresses are a user's own: the login address with or without a tag, and the aliases of the user's
/// tenant that lead to it. Forwarding and the aliases of other tenants neither give nor take that right
/// (invariant I12).
/// </summary>
internal static class OwnAddresses
{
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public static async ValueTask<bool> IsOwnAsync(
        this AccountDirectory directory, SmtpPath address, SaslIdentity user, CancellationToken cancellationToken)
    {
        if (!AddressName.TryFold(address.LocalPart, address.Domain ?? "", out var name))
        {
            return false;
        }

        AliasExpansion? expansion = null;
        var depth = 0;
        while (true)
        {
            if (await directory.FindTenantAsync(name.Domain, cancellationToken) is { } tenant)
            {
                var (alias, account) = await directory.FindEntryAsync(name, cancellationToken);
                if (account?.Id == user.Account)
                {
                    return true;
                }

                // An alias with the name of a user is that user's forwarding.
                if (account is null && alias is not null && tenant == user.Tenant)
                {
                    expansion ??= directory.NewExpansion(user.Tenant);
                    expansion.Follow(name, name.LocalPart, alias, depth, null, default);
                }
            }

            if (expansion is null || !expansion.TryNext(out var next))
            {
                return false;
            }

            (name, depth) = (next.Name, next.Depth);
        }
    }
}
