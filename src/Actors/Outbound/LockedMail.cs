using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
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
        if (forwarder is { TenantLock: not HostLock.None })
        {
            return true;
        }

        if (remote.Clearance is not { } clearance)
        {
            return await IsSenderLockedAsync(row) || await IsLockedAsync(remote.ForwardedBy);
        }

        if (clearance.Route.Kind == RouteKind.Archive)
        {
            // The lock of a single user does not stop the tenant's archive (invariant I14).
            return await IsCauseLockedAsync(clearance, forwarder);
        }

        if (await IsSenderLockedAsync(row) || await IsCauseLockedAsync(clearance, forwarder))
        {
            return true;
        }

        var isForRelayHost = clearance.Route.Kind is RouteKind.RelayHost or RouteKind.ForwardToRelayHost;
        return isForRelayHost && await IsLockedAsync(row.Envelope.Recipient);
    }

    private async ValueTask<bool> IsSenderLockedAsync(SpoolRow row)
    {
        var envelope = row.Envelope;
        if (await IsLockedAsync(envelope.AuthenticatedUser) || await IsLockedAsync(envelope.Origin?.Mailbox ?? default))
        {
            return true;
        }

        // The sender of forwarded and relayed mail is not proved, so it counts only after a login.
        var isPassedOn = row.Remote!.ForwardedBy is not null || row.Remote.Marks.HasFlag(SpoolMarks.Relayed);
        var senderCounts = envelope.AuthenticatedUser is not null || !isPassedOn;
        return senderCounts && await IsLockedAsync(envelope.Sender);
    }

    /// <summary>Checks the user or tenant whose settings have caused the copy.</summary>
    private async ValueTask<bool> IsCauseLockedAsync(Clearance clearance, DomainRecord? forwarder)
    {
        var route = clearance.Route;
        var charge = clearance.Charge;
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

    private async ValueTask<bool> IsLockedAsync(string? address)
    {
        if (await FindDomainAsync(address) is not { } domain)
        {
            return false;
        }

        return domain.TenantLock != HostLock.None
            || await directory.FindOwnerAsync(address!, CancellationToken.None) is { IsLocked: true };
    }

    /// <summary>Returns the hosted domain of an address, or null if it has none.</summary>
    private async ValueTask<DomainRecord?> FindDomainAsync(string? address)
    {
        if (address is null || RecipientRoutes.PathOf(address) is not { Domain: { } domain })
        {
            return null;
        }

        return await directory.FindHostedAsync(domain, CancellationToken.None);
    }
}
