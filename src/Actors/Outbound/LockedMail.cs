using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;

namespace MailCluster.Actors.Outbound;

/// <summary>Finds the queued copies that wait, without expiring, for the end of a <see cref="HostLock"/>.</summary>
internal sealed class LockedMail(AccountDirectory directory, MailboxOwners owners)
{
    public static readonly RemoteReply Reply = new(0, "4.7.1", "The host has locked the account; the message waits");

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> MustWaitAsync(SpoolRow row)
    {
        var remote = row.Remote!;
        if (remote.IsFeedback || remote.HasFailed)
        {
            return false;
        }

        var forwarder = await FindDomainAsync(remote.ForwardedBy);
        return forwarder is { TenantLock: not HostLock.None } || remote.Clearance switch
        {
            null => await IsSenderLockedAsync(row) || await IsLockedAsync(remote.ForwardedBy),

            // The lock of a single user does not stop the tenant's archive (invariant I14).
            { Route.Kind: RouteKind.Archive } archive => await IsCauseLockedAsync(archive, forwarder),
            { } clearance => await IsSenderLockedAsync(row) || await IsCauseLockedAsync(clearance, forwarder)
                || (clearance.Route.Kind is RouteKind.RelayHost or RouteKind.ForwardToRelayHost
                    && await IsLockedAsync(row.Envelope.Recipient)),
        };
    }

    /// <summary>The sender of forwarded and relayed mail is not proved, so only a login counts there.</summary>
    private async ValueTask<bool> IsSenderLockedAsync(SpoolRow row) =>
        await IsLockedAsync(row.Envelope.AuthenticatedUser)
        || await IsLockedAsync(row.Envelope.Origin?.Mailbox ?? default)
        || ((row.Envelope.AuthenticatedUser is not null
                || (row.Remote!.ForwardedBy is null && !row.Remote.Marks.HasFlag(SpoolMarks.Relayed)))
            && await IsLockedAsync(row.Envelope.Sender));

    /// <summary>Checks the user or tenant whose settings have caused the copy.</summary>
    private async ValueTask<bool> IsCauseLockedAsync(Clearance clearance, DomainRecord? forwarder)
    {
        var (route, charge) = (clearance.Route, clearance.Charge);
        var user = route.User == default && charge.IsBudget ? charge.User : route.User;
        if (user == default)
        {
            return charge.IsBudget && charge.Tenant != forwarder?.Tenant && await owners.IsLockedAsync(charge.Tenant);
        }

        // A copy that several users forward is sent if one of them may do so.
        foreach (var one in route.OtherUsers.Prepend(user))
        {
            if (!await IsLockedAsync(one))
            {
                return false;
            }
        }

        return true;
    }

    private async ValueTask<bool> IsLockedAsync(AccountId user) =>
        user != default && await owners.FindAsync(user.Mailbox) is { IsLocked: true };

    private async ValueTask<bool> IsLockedAsync(string? address) =>
        await FindDomainAsync(address) is { } domain && (domain.TenantLock != HostLock.None
            || await directory.FindOwnerAsync(address!, CancellationToken.None) is { IsLocked: true });

    private async ValueTask<DomainRecord?> FindDomainAsync(string? address) =>
        address is not null && RecipientRoutes.PathOf(address) is { Domain: { } domain }
            ? await directory.FindHostedAsync(domain, CancellationToken.None) : null;
}
