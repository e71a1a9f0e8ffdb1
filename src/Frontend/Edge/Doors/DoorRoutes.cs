using MailCluster.Actors.Accounts;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Edge.Doors;

/// <summary>A login name whose mailbox is at the old server, or is being fetched from there.</summary>
/// <param name="Account">Null if the name is unknown here.</param>
internal sealed record DoorRoute(Door Door, DomainRecord Domain, AccountRecord? Account, AddressName Name)
{
    /// <summary>An unknown name gets a negative id, under which the limits of one user count its sessions.</summary>
    public AccountId Id => Account?.Id ?? new(~(long)(LogonName.Of($"{Name.LocalPart}@{Name.Domain}").Value >> 1));
}

/// <summary>Decides from the cached directory which logins and sessions belong to an old server.</summary>
internal sealed class DoorRoutes(AccountDirectory directory, PasswordVerifier verifier)
{
    /// <summary>Returns null if the login is checked here, as it would be without a door.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<DoorRoute?> FindAsync(string user)
    {
        var account = await verifier.FindAsync(user, CancellationToken.None).ConfigureAwait(false);
        if (account is not null && !MayPass(account))
        {
            return null;
        }

        var address = account?.Address ?? await directory.AddressOfLoginAsync(user, CancellationToken.None)
            .ConfigureAwait(false);

        // Dovecot's master users write "mailbox*master", which would open a mailbox whose state we have not checked.
        var mayNameAnother = account is null && user.Contains('*', StringComparison.Ordinal);
        if (mayNameAnother || !AddressName.TryParse(address, out var name))
        {
            return null;
        }

        var domain = await directory.FindHostedAsync(name.Domain, CancellationToken.None).ConfigureAwait(false);
        return domain is { Door: { } door, IsTenantSuspended: false }
            ? new(Door.FromStored(door), domain, account, name) : null;
    }

    /// <summary>Checks a passed session again, after its user, domain or tenant has changed.</summary>
    /// <returns>
    /// <see cref="LoginEnd.LoginRevoked"/> if the session only belongs elsewhere now, so its last command may finish.
    /// </returns>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<LoginState> CheckAsync(SaslIdentity user, string protocol)
    {
        var route = await FindAsync(user.Address).ConfigureAwait(false);
        var account = route?.Account
            ?? await directory.FindLoginAsync(user.Address, CancellationToken.None).ConfigureAwait(false);
        var isDisabled = account is null
            ? user.Account.Value > 0 || route?.Domain.TenantLock is not (null or HostLock.None)
            : account.Suspended || account.HasNoLogin || account.IsLocked
                || account.SwitchedOff.HasFlag(ProtocolSwitch.Of(protocol));
        if (isDisabled)
        {
            return new(LoginEnd.AccountDisabled, Password: null);
        }

        var isStillThere = route is not null && route.Id == user.Account && route.Domain.Tenant == user.Tenant
            && route.Door.ServerFor(protocol) == user.PassedTo && account?.Allows(MailboxAction.PassLogin) != false;
        return new(isStillThere ? null : LoginEnd.LoginRevoked, Password: null, account?.Throttle);
    }

    /// <summary>A user whose main password does not work here must not get in with it at the old server.</summary>
    private static bool MayPass(AccountRecord account) =>
        account is { IsClosed: true, Suspended: false, HasNoLogin: false, NeedsAppPassword: false };
}
