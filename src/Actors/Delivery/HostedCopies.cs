using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Delivers copies from the outbound queue to hosted addresses: forwards that a lock has held back, and mail for an MX
/// that turns out to be this host. One commit replaces the row, so no copy takes both ways (invariant I2).
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class HostedCopies(
    RecipientRoutes routes, MailboxQuotas quotas, ArchiveCopies archive, GatewayReturns returns, Rerouting rerouting,
    MailboxOwners owners)
{
    private static readonly RecipientEnd s_loop = Refused("5.4.6", "Mail forwarding loop between hosted addresses");

    private AccountDirectory Directory => routes.Directory;

    /// <summary>Returns null if the copy is for a domain that is not hosted, a relay host or an archive.</summary>
    public async ValueTask<RoutingReason?> DecideAsync(SpoolRow row)
    {
        if (await FindDomainAsync(row) is not { } domain || IsForRelayHost(row))
        {
            return null;
        }

        // A copy that its sender named is queued only if it comes from outside the tenant, or the domain is remote.
        var reason = await Directory.RouteAsync(domain, row.Remote!.Clearance!.Route.Tenant);
        if (reason == RoutingReason.NoResolver && row.Remote.FollowsMx)
        {
            // The resolver worked when the copy was queued, so this is only an outage.
            return RoutingReason.LookupFailed;
        }

        return !reason.IsLocal() && await returns.HasReturnedAsync(row) ? RoutingReason.FromGateway : reason;
    }

    /// <summary>Returns why a copy that found no remote server is local or waits, or null if it bounces.</summary>
    public async ValueTask<RoutingReason?> DecideAsync(SpoolRow row, RemoteReply failure)
    {
        var isMxHere = failure.Status == "5.4.6" && failure.Text.Contains("loops back", StringComparison.Ordinal);
        var name = row.Remote!.Queue.Domain;
        if (!await Directory.IsOursAsync(name, CancellationToken.None))
        {
            return await Directory.AwaitsProofAsync(name, isMxHere) ? RoutingReason.AwaitsProof : null;
        }

        if (await FindDomainAsync(row) is not { } domain
            || (IsForRelayHost(row) && (await Directory.RouteAsync(domain, row.Remote.Queue.Tenant)).IsLocal()))
        {
            return null;
        }

        return failure.Status switch
        {
            _ when isMxHere => RoutingReason.MxHere,
            _ when domain.Routing == DomainRouting.Remote => null,
            "5.1.2" or "5.1.10" or "5.4.4" or "5.4.6" => RoutingReason.NoMx,
            _ => null,
        };
    }

    /// <summary>
    /// Other senders turn to this host if it is a backup MX and the others are down (RFC 5321 §5.1). A password link
    /// keeps waiting for those, and so does a copy that would be refused here, or would enter a locked tenant or a
    /// remote domain.
    /// </summary>
    public async ValueTask<RoutingReason?> DecideUnreachableAsync(SpoolRow row)
    {
        if (!row.Remote!.FollowsMx || row.Envelope.Origin!.Kind == OriginKind.Account)
        {
            return null;
        }

        if (await FindDomainAsync(row) is not { TenantLock: HostLock.None, Routing: not DomainRouting.Remote } domain
            || !await Directory.Router!.IsBackupMxAsync(domain))
        {
            return null;
        }

        var verdict = await ResolveAsync(row, RoutingReason.MxUnreachable);
        return verdict is RecipientVerdict.Local ? RoutingReason.MxUnreachable : null;
    }

    /// <summary>
    /// Returns whether the copy's domain is hosted, and follows its MX. Its queue then has several destinations, so the
    /// failure of one, such as a relay host that the tenant has chosen, must not put the domain into backoff.
    /// </summary>
    public async ValueTask<bool> SharesQueueAsync(SpoolRow row) => row.Remote!.FollowsMx
        || (await FindDomainAsync(row) is { } domain && !(await Directory.RouteAsync(domain, default)).IsLocal());

    /// <returns>Null if the row has left the queue, and otherwise the answer that RCPT would have given.</returns>
    public async ValueTask<RecipientEnd?> DeliverAsync(
        SpoolRow row, RoutingReason reason, ShardEpoch guard, Action<ImmutableArray<SpoolRow>> committed)
    {
        var remote = row.Remote!;
        if (remote.LocalHops == RemoteCopy.LocalHopsMax)
        {
            return s_loop;
        }

        var from = remote.Clearance!.Route.IsForward ? remote.Clearance.Route.Tenant : row.Envelope.Origin!.Tenant;
        var verdict = await ResolveAsync(row, reason);
        if (verdict is not RecipientVerdict.Local to)
        {
            return EndOf(verdict);
        }

        var copies = rerouting.CopiesOf(
            row with { Envelope = row.Envelope with { Others = null } }, to, row.Envelope.Recipient,
            remote.LocalHops + 1);
        if (row.Envelope.Origin!.Kind is OriginKind.User or OriginKind.Host or OriginKind.Outsider)
        {
            copies = copies.AddRange(await archive.OfRedirectAsync(row, to, from, []));
        }

        // After a refusal, the row is gone or belongs to another node.
        _ = await rerouting.ReplaceAsync(row, new([], copies), guard, committed, $"local, as {reason.Explain()}");
        return null;
    }

    private static bool IsForRelayHost(SpoolRow row) =>
        row.Remote!.Clearance!.Route.Kind is RouteKind.RelayHost or RouteKind.ForwardToRelayHost;

    private static RecipientEnd Refused(string status, string text) => new(RecipientFate.Refused, new(0, status, text));

    private static RecipientEnd EndOf(RecipientVerdict verdict) => verdict switch
    {
        RecipientVerdict.Unavailable => throw new StoreUnavailableException("The recipient could not be looked up."),
        RecipientVerdict.OverQuota { IsPermanent: false } =>
            new(RecipientFate.Deferred, new(0, "4.2.2", "Mailbox full")),
        RecipientVerdict.OverQuota => Refused("5.2.2", "Mailbox full"),
        RecipientVerdict.Disabled => Refused("5.2.1", "Mailbox disabled"),
        RecipientVerdict.Refused => Refused("5.7.1", "The recipient accepts no mail from this sender"),
        _ => Refused("5.1.1", "User unknown"),
    };

    private ValueTask<DomainRecord?> FindDomainAsync(SpoolRow row) =>
        Directory.MayQueueHosted && row.Remote is { HasFailed: false, Clearance.Route.Kind: not RouteKind.Archive }
            ? Directory.FindHostedAsync(row.Remote.Queue.Domain, CancellationToken.None) : default;

    /// <summary>Applies the recipient's groups, sender lists and quota.</summary>
    private async ValueTask<RecipientVerdict> ResolveAsync(SpoolRow row, RoutingReason reason)
    {
        var address = row.Envelope.Recipient;
        var origin = row.Envelope.Origin!;
        if (origin.Kind == OriginKind.Account)
        {
            return await ResolveLinkAsync(address, origin, reason);
        }

        var owner = await routes.TenantOfAsync(address, CancellationToken.None);
        var verdict = await routes.HereAsync(address, owner, ProvedSender.Of(origin), CancellationToken.None);
        if (verdict is not RecipientVerdict.Local to)
        {
            return verdict;
        }

        var allowed = to;
        if (origin.Kind != OriginKind.Host)
        {
            allowed = await routes.Border.WithoutBlockedAsync(
                origin.Tenant, SmtpAddress.Read(address), to, [row.Envelope.Sender]);
        }

        if (allowed is null)
        {
            return new RecipientVerdict.Refused(new(550, "5.7.1", "Sender is blocked by the recipient"));
        }

        allowed = AsForward(WithoutForwarder(row, allowed), row.Remote!);
        if (allowed.Mailboxes.IsEmpty)
        {
            return allowed;
        }

        return await quotas.CheckAsync(allowed, row.Octets, CancellationToken.None);
    }

    /// <summary>
    /// A password link goes to one person, and is never forwarded. It was meant for the MX, so only an MX that is this
    /// host may get it. No mailbox here gets the link of an administrator or a master user.
    /// </summary>
    private async ValueTask<RecipientVerdict> ResolveLinkAsync(string address, MailOrigin origin, RoutingReason reason)
    {
        if (reason != RoutingReason.MxHere || origin.User == default)
        {
            return new RecipientVerdict.Unknown();
        }

        var user = await owners.FindAsync(origin.User.Mailbox);
        var holder = await Directory.FindOwnerAsync(address, CancellationToken.None);
        return user is { IsMaster: false } && holder is { MayGetLinks: true } && holder.Id != user.Id
            ? new RecipientVerdict.Local([holder.Id.Mailbox]) : new RecipientVerdict.Unknown();
    }

    /// <summary>Two users who forward to each other get one copy each.</summary>
    private static RecipientVerdict.Local WithoutForwarder(SpoolRow row, RecipientVerdict.Local to)
    {
        if (row.Remote!.Clearance!.Route is not { HasCopy: true } route)
        {
            return to;
        }

        return to with
        {
            Mailboxes = to.Mailboxes.Remove(route.User.Mailbox),
            Elsewhere = to.Elsewhere.RemoveAll(
                far => far.Route.User == route.User || far.Address == row.Remote.ForwardedBy),
        };
    }

    /// <summary>A forward that goes on to a relay host still counts against its forwarder (invariant I13).</summary>
    private static RecipientVerdict.Local AsForward(RecipientVerdict.Local to, RemoteCopy copy)
    {
        if (to.Elsewhere is not [{ ForwardedBy: null } far] || copy.Clearance!.Route is not { IsForward: true } route)
        {
            return to;
        }

        route = far.IsForRelayDomain ? route with { Kind = RouteKind.ForwardToRelayHost } : route;
        return to with { Elsewhere = [far with { ForwardedBy = copy.ForwardedBy, Route = route }] };
    }
}
