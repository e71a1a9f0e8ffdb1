using MailCluster.Actors.Accounts;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;

namespace MailCluster.Actors.Sharing;

internal enum LoginEnd
{
    AccountDisabled,
    LoginRevoked,
    AccessWithdrawn,
}

/// <param name="End">Why the login has ended, or null.</param>
/// <param name="Password">The stamp for the next check, which follows a rehash.</param>
internal readonly record struct LoginState(LoginEnd? End, PasswordStamp? Password, Throttle? Throttle = null);

/// <summary>Decides whether an earlier login is still valid, for sessions and for push subscriptions.</summary>
internal sealed class LoginCheck(AccountDirectory directory, IDirectoryStore store, Delegations delegations)
{
    /// <summary>
    /// A user who was added again under the same address has another id. After a move to another tenant, the session
    /// would still send mail under the old one.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<LoginState> RunAsync(SaslIdentity user, PasswordStamp? password, UserSwitches protocol)
    {
        if (await directory.FindLoginAsync(user.Address, CancellationToken.None)
                is not { Suspended: false, HasNoLogin: false } account
            || account.Id != user.Account || account.Tenant != user.Tenant)
        {
            return new(LoginEnd.AccountDisabled, password);
        }

        var current = account.PasswordStamp;
        var isBySession = user.ProviderSubject is not null || user.IsWebmail;
        var isValid = user.AppPassword is { } number
            ? account.AppPasswords.Any(device => device.Number == number)
            : (isBySession || !account.RequiresProvider) && (password?.IsSamePassword(current) ?? true);
        if (!isValid || account.SwitchedOff.HasFlag(protocol) || account.IsLocked
            || (account.IsClosed && protocol != UserSwitches.Smtp))
        {
            return new(LoginEnd.LoginRevoked, password);
        }

        // A containment may have come and gone since the last check.
        if (isBySession && account.VoidBefore?.ToUnixTimeMilliseconds() > user.VoidBefore)
        {
            return new(LoginEnd.LoginRevoked, password);
        }

        // The cache may not have the link yet that a login on another node has just made.
        if (user.ProviderSubject is { } subject && subject != account.ProviderSubject
            && subject != (await store.FindAccountAsync(account.LocalPart, account.DomainName, CancellationToken.None))
                ?.ProviderSubject)
        {
            return new(LoginEnd.LoginRevoked, password);
        }

        var hasAccess = await delegations.IsStillValidAsync(user, protocol);
        var stamp = password is null || password == current ? password : current;
        return new(hasAccess ? null : LoginEnd.AccessWithdrawn, stamp, account.Throttle);
    }
}
