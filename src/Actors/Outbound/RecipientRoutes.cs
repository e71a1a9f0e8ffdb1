using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Outbound;

/// <summary>The properties of the sending client that decide whether it may relay.</summary>
/// <param name="User">The user authenticated on a submission listener, or null.</param>
/// <param name="IsTrusted">True for a trusted host, which may relay to any recipient with any sender address.</param>
public readonly record struct SendingParty(SaslIdentity? User, bool IsTrusted)
{
    /// <summary>The user authenticated on any listener. A login on a gateway gives no permission to relay.</summary>
    internal SaslIdentity? Login { get => field ?? User; init; }

    /// <summary>True for a recipient that a milter adds. The host may have mail copied to any of its tenants.</summary>
    internal bool IsFilter { get; init; }

    /// <summary>The address of the client, which may be the gateway of a recipient's domain.</summary>
    internal IPAddress? RelayClient { get; init; }
}

/// <summary>
/// Resolves a recipient to local mailboxes, to the remote targets of an alias or, for clients that may relay, to any
/// remote address. A gateway listener never relays (RFC 5321 §7.1), however the address is written.
/// </summary>
public sealed class RecipientRoutes(AccountDirectory directory, ForwardedSenders senders, TimeProvider time)
{
    private static readonly RecipientVerdict ForeignSender = new RecipientVerdict.ForeignSender();
    private static readonly RecipientVerdict Unknown = new RecipientVerdict.Unknown();
    private static readonly RecipientVerdict Disabled = new RecipientVerdict.Disabled();

    /// <summary>The source of send-as grants. If null, there are none.</summary>
    internal SendingPolicy? Policy { get; init; }

    /// <summary>Knows who may send as a shared mailbox. If null, nobody may.</summary>
    internal Delegations? Members { get; init; }

    internal TenantBorder Border { get; init; } = new(directory);

    internal AccountDirectory Directory => directory;

    public async ValueTask<RecipientVerdict> ResolveAsync(
        SmtpPath path, SmtpPath from, SendingParty party, CancellationToken cancellationToken)
    {
        if (party is { Login: { } sender, IsFilter: false } && !await MaySubmitAsync(sender, from))
        {
            return new RecipientVerdict.SendingOff();
        }

        // A user who writes under the login's domain is no gateway, even from the address of one.
        var isAuthor = party.Login?.Address.EndsWith($"@{from.Domain}", StringComparison.OrdinalIgnoreCase) == true;
        var mayRelay = party.User is not null || party.IsTrusted;
        TenantId? relaysFor = null;
        if (mayRelay)
        {
            // The mail of a trusted host is queued under tenant 0.
            relaysFor = party.User?.Tenant ?? default(TenantId);
        }

        var relayClient = isAuthor ? null : party.RelayClient;
        var verdict = await ResolveAsync(path, relaysFor, ProvedSender.Of(party.Login), cancellationToken, relayClient);
        if (party is not { Login: { } user, IsTrusted: false } || verdict is not RecipientVerdict.Local to)
        {
            return verdict;
        }

        bool needsOwnSender;
        if (party.IsFilter)
        {
            needsOwnSender = IsNamedRemote(to.Elsewhere);
        }
        else
        {
            needsOwnSender = await NeedsOwnAddressAsync(user, path, to.Elsewhere, to.Expansion);
        }

        if (needsOwnSender && !await IsOwnAsync(from, user, cancellationToken))
        {
            return ForeignSender;
        }

        return verdict;
    }

    /// <summary>Resolves a local or remote recipient of mail that the server generates, such as a bounce.</summary>
    /// <param name="address">The address as written in SMTP.</param>
    public ValueTask<RecipientVerdict> AnywhereAsync(
        string address, TenantId tenant, CancellationToken cancellationToken) =>
        AnywhereAsync(address, tenant, ProvedSender.Nobody, cancellationToken);

    /// <param name="sender">Decides which groups accept the mail. Null only to find out where an address leads.</param>
    internal async ValueTask<RecipientVerdict> AnywhereAsync(
        string address, TenantId tenant, ProvedSender? sender, CancellationToken cancellationToken)
    {
        if (PathOf(address) is not { } path)
        {
            return Unknown;
        }

        return await ResolveAsync(path, tenant, sender, cancellationToken);
    }

    /// <summary>Like <see cref="AnywhereAsync(string, TenantId, CancellationToken)"/>, without the routing.</summary>
    /// <param name="owner">The tenant that has the address's domain.</param>
    internal async ValueTask<RecipientVerdict> HereAsync(
        string address, TenantId owner, ProvedSender? sender, CancellationToken cancellationToken)
    {
        if (PathOf(address) is not { } path)
        {
            return Unknown;
        }

        return await ResolveAsync(path, owner, sender, cancellationToken, isRouted: false);
    }

    /// <summary>
    /// Resolves the recipient of a DSN. A message that was sent from here bounces to its hosted mailbox, unless the
    /// domain is remote. One that came from outside may be from the domain's real owner, so its DSN follows the MX.
    /// </summary>
    /// <param name="origin">The origin of the message, or null if it is not known.</param>
    internal async ValueTask<RecipientVerdict> ToSenderAsync(
        string address, TenantId tenant, MailOrigin? origin, ProvedSender? writer)
    {
        var verdict = await AnywhereAsync(address, tenant, writer, CancellationToken.None);
        if (verdict is not RecipientVerdict.Local { Elsewhere: [{ BypassesTenant: true }] }
            || origin is { Kind: OriginKind.Outsider })
        {
            return verdict;
        }

        var owner = await TenantOfAsync(address, CancellationToken.None);
        var isHosted = origin?.Tenant == owner
            || await directory.FindOwnerAsync(address, CancellationToken.None) is { Suspended: false, IsLocked: false };
        if (!isHosted)
        {
            return verdict;
        }

        return await AnywhereAsync(address, owner, writer, CancellationToken.None);
    }

    /// <summary>
    /// Returns the tenant whose route and rate limit apply to mail from this address, or default if there is none.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<TenantId> TenantOfAsync(string address, CancellationToken cancellationToken) =>
        await directory.FindTenantAsync(address[(address.LastIndexOf('@') + 1)..], cancellationToken) ?? default;

    /// <summary>
    /// Returns whether the user may use this address in From:, by the same rule as for the envelope sender.
    /// </summary>
    public async ValueTask<bool> IsOwnAsync(string address, SaslIdentity user, CancellationToken cancellationToken) =>
        PathOf(address) is { IsNull: false } path && await IsOwnAsync(path, user, cancellationToken);

    /// <summary>
    /// Returns whether the user may use this envelope sender. The null sender, the user's own addresses
    /// (<see cref="AccountDirectory.IsOwnAsync"/>) and the addresses of the user's grants and of the shared mailboxes
    /// as which the user may send are allowed.
    /// </summary>
    internal async ValueTask<bool> IsOwnAsync(SmtpPath from, SaslIdentity user, CancellationToken cancellationToken)
    {
        if (from.IsNull || await directory.IsOwnAsync(from, user, cancellationToken))
        {
            return true;
        }

        var isGranted = Policy is not null && await Policy.IsGrantedAsync(from, user, cancellationToken);
        if (isGranted && await MaySendAsAsync(user, SmtpAddress.Write(from)))
        {
            return true;
        }

        return Members is not null && await Members.FindSenderAsync(from, user) is not null;
    }

    /// <inheritdoc cref="Delegations.FindSenderAsync"/>
    internal async ValueTask<AccountRecord?> FindSharedSenderAsync(string address, SaslIdentity user)
    {
        if (Members is null || PathOf(address) is not { } path)
        {
            return null;
        }

        return await Members.FindSenderAsync(path, user);
    }

    /// <summary>Returns whether an address that the user may use is allowed only by a send-as grant.</summary>
    internal async ValueTask<bool> NeedsGrantAsync(string address, SaslIdentity user, CancellationToken cancel) =>
        PathOf(address) is { } path && !await directory.IsOwnAsync(path, user, cancel);

    /// <summary>
    /// Returns whether the recipient is remote or in another tenant, so that the user's name is checked.
    /// </summary>
    internal async ValueTask<bool> NeedsOwnAddressAsync(
        SaslIdentity user, SmtpPath to, ImmutableArray<RemoteTarget> remote, AliasResult? expansion) =>
        IsNamedRemote(remote) || await Border.IsCrossedAsync(user.Tenant, to, expansion);

    /// <summary>
    /// Resolves the recipient of a redirect, a reply, a notification or an invitation. The result is Unknown for an
    /// SRS address, and for a user of another tenant who blocks one of the senders.
    /// </summary>
    /// <param name="sender">Decides which groups accept the mail. By default, only open groups do.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<RecipientVerdict> FromTenantAsync(
        string address, TenantId tenant, IEnumerable<string> senderAddresses, ProvedSender sender = default)
    {
        if (PathOf(address) is not { } path || await IsReturnAddressAsync(path, CancellationToken.None))
        {
            return Unknown;
        }

        var verdict = await ResolveAsync(path, tenant, sender, CancellationToken.None);
        if (verdict is not RecipientVerdict.Local to)
        {
            return verdict;
        }

        return await Border.WithoutBlockedAsync(tenant, path, to, senderAddresses) ?? Unknown;
    }

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    /// <param name="persons">The restrictions of those who have set the mail up in the user's mailbox.</param>
    internal async ValueTask<bool> MaySendAsync(SaslIdentity user, AccountState persons = default) =>
        !Acting.IsOff(persons, await StateOfAsync(user), UserSwitches.Sending);

    /// <summary>
    /// Returns false if the address stands for another account of the user's tenant, whose switches forbid the mail.
    /// A shared mailbox has no login, so its switch for SMTP applies to those who send as it.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> MaySendAsAsync(SaslIdentity user, string address)
    {
        if (address.Equals(user.Address, StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        var owner = await directory.FindOwnerAsync(address, CancellationToken.None);
        if (owner is null || owner.Tenant != user.Tenant)
        {
            return true;
        }

        var needed = owner.IsShared ? UserSwitches.Sending | UserSwitches.Smtp : UserSwitches.Sending;
        return !Acting.IsOff(default, owner.State, needed);
    }

    /// <summary>
    /// Returns whether the user's script may pass mail on to the address. If that address is a colleague's who forwards
    /// to a remote server, the colleague's switch decides. A lock only delays the mail, so it does not count.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> MayForwardAsync(SaslIdentity user, AccountState persons, string address)
    {
        var state = await StateOfAsync(user);
        if (!Acting.IsOff(persons, state.WithoutLock(), UserSwitches.OutsideForwarding))
        {
            return true;
        }

        // The user may forward only within the tenant.
        var verdict = await AnywhereAsync(address, user.Tenant, sender: null, CancellationToken.None);
        if (verdict is not RecipientVerdict.Local to)
        {
            return verdict is not RecipientVerdict.Unavailable;
        }

        return to.Elsewhere.All(static target => target.IsForRelayDomain || target.Route.User != default)
            && !await Border.IsCrossedAsync(user.Tenant, SmtpAddress.Read(address), to.Expansion);
    }

    /// <summary>Resolves an attendee. A writer of a calendar has its owner's right to write to a group.</summary>
    internal ValueTask<RecipientVerdict> FromCalendarAsync(
        string address, string from, SaslIdentity owner, SaslIdentity writer) =>
        FromTenantAsync(address, owner.Tenant, [from, owner.Address, writer.Address], ProvedSender.Of(owner));

    /// <summary>Returns whether this is a valid SRS address in a hosted domain.</summary>
    internal async ValueTask<bool> IsReturnAddressAsync(SmtpPath path, CancellationToken cancellationToken) =>
        SenderRewriting.IsRewritten(path.LocalPart) && path.Domain is { } domain
        && senders.Restore(path, time.GetUtcNow()) is not null
        && await directory.IsOursAsync(domain, cancellationToken);

    /// <summary>Parses an address as it is written in SMTP; null if it lacks a local part or a domain.</summary>
    internal static SmtpPath? PathOf(string address) =>
        address is not ['@', ..] && SmtpAddress.Read(address) is { Domain: not null } path ? path : null;

    /// <inheritdoc cref="AccountDirectory.IsSuspendedAsync(SmtpPath, CancellationToken)"/>
    internal async ValueTask<bool> IsSuspendedAsync(string address, CancellationToken cancellationToken) =>
        PathOf(address) is { } path && await directory.IsSuspendedAsync(path, cancellationToken);

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> IsLockedAsync(SaslIdentity user) => (await StateOfAsync(user)).IsLocked;

    /// <summary>Resolves to the user's own mailbox, ignoring suspension and forwarding.</summary>
    internal async ValueTask<RecipientVerdict> MailboxOfAsync(string user, CancellationToken cancellationToken)
    {
        var account = await directory.FindLoginAsync(user, cancellationToken);
        return account is null ? Unknown : new RecipientVerdict.Local([account.Id.Mailbox]);
    }

    private async ValueTask<AccountState> StateOfAsync(SaslIdentity user) =>
        (await directory.FindLoginAsync(user.Address, CancellationToken.None))?.State ?? default;

    /// <summary>Checks the switches of the person, of the mailbox of the login, and of the envelope sender.</summary>
    private async ValueTask<bool> MaySubmitAsync(SaslIdentity login, SmtpPath from)
    {
        if (!await MaySendAsync(login))
        {
            return false;
        }

        if (login.Delegation is { } opened && !await MaySendAsAsync(login, opened.Address))
        {
            return false;
        }

        return from.IsNull || await MaySendAsAsync(login, SmtpAddress.Write(from));
    }

    private static bool IsNamedRemote(ImmutableArray<RemoteTarget> remote) =>
        remote is [{ ForwardedBy: null, IsRelayed: false }];

    private static RecipientVerdict.Local ToRemote(
        SmtpPath path, TenantId tenant, bool isForRelayDomain, bool isRelayed, bool followsMx = false)
    {
        var target = new RemoteTarget(SmtpAddress.Write(path), new QueueKey(DomainName.ToAscii(path.Domain!), tenant))
        {
            IsForRelayDomain = isForRelayDomain, IsRelayed = isRelayed, FollowsMx = followsMx,
        };
        return new([]) { Elsewhere = [target] };
    }

    /// <param name="relaysFor">
    /// The tenant under which remote mail is queued, or null if the client may not relay.
    /// </param>
    private async ValueTask<RecipientVerdict> ResolveAsync(
        SmtpPath path, TenantId? relaysFor, ProvedSender? sender, CancellationToken cancellationToken,
        IPAddress? relayClient = null, bool isRouted = true)
    {
        // An SRS address comes before a catch-all, which must not get the bounces of other people's mail.
        if (SenderRewriting.IsRewritten(path.LocalPart) && await IsReturnAddressAsync(path, cancellationToken))
        {
            return await FirstSenderAsync(path, sender, cancellationToken);
        }

        // This also reads the domain, so that its routing needs no further round trip.
        var found = await directory.ResolveAsync(path.LocalPart, path.Domain, sender, cancellationToken);
        var mayBeHosted = found is not (RecipientVerdict.NotLocal or RecipientVerdict.Unavailable);
        if (mayBeHosted
            && isRouted
            && relaysFor is { } from
            && path.Domain is { } name
            && await directory.FindHostedAsync(name, cancellationToken) is { } hosted)
        {
            var reason = await directory.RouteAsync(hosted, from, relayClient);
            if (!reason.IsLocal())
            {
                return ToRemote(path, from, isForRelayDomain: false, isRelayed: false, followsMx: true);
            }

            // Only the queue of the domain's own tenant leads to its relay host, whatever the MX is.
            relaysFor = reason == RoutingReason.FromGateway ? hosted.Tenant : from;
        }

        if (found is RecipientVerdict.NotLocal && relaysFor is { } tenant)
        {
            return ToRemote(path, tenant, isForRelayDomain: false, isRelayed: false);
        }

        if (found is not RecipientVerdict.Unknown)
        {
            return found;
        }

        if (await FindRelayDomainAsync(path, cancellationToken) is { } relay)
        {
            return ToRemote(path, relaysFor ?? relay.Tenant, isForRelayDomain: true, isRelayed: relaysFor is null);
        }

        // Every domain must take reports of abuse (RFC 2142 §2 and §4).
        if (path.LocalPart.Equals(AddressName.Abuse, StringComparison.OrdinalIgnoreCase))
        {
            return await directory.ResolveAsync(AddressName.Postmaster, path.Domain, sender, cancellationToken);
        }

        return found;
    }

    /// <summary>
    /// Routes a bounce for forwarded mail to the original sender, as mail of the tenant that has forwarded it. Each
    /// step removes one SRS layer from the address, so the recursion ends.
    /// </summary>
    private async ValueTask<RecipientVerdict> FirstSenderAsync(
        SmtpPath path, ProvedSender? sender, CancellationToken cancellationToken)
    {
        var domain = await directory.FindHostedAsync(path.Domain!, cancellationToken);
        if (domain is { IsTenantSuspended: true })
        {
            return Disabled;
        }

        if (domain is null || senders.Restore(path, time.GetUtcNow()) is not { } original)
        {
            return Unknown;
        }

        var verdict = await ToSenderAsync(original, domain.Tenant, origin: null, sender);
        if (verdict is not RecipientVerdict.Local to)
        {
            return verdict;
        }

        var tenant = await TenantOfAsync(original, cancellationToken);
        var changesTenant = tenant != default && tenant != domain.Tenant;
        return to with
        {
            Elsewhere = ImmutableArray.CreateRange(to.Elsewhere, AsReturn),
            Expansion = changesTenant ? AliasResult.Into(tenant, to.Mailboxes) : to.Expansion,
        };

        RemoteTarget AsReturn(RemoteTarget target)
        {
            if (target.Route.Kind != RouteKind.Direct)
            {
                return target;
            }

            return target with { ForwardedBy = SmtpAddress.Write(path), Route = new(RouteKind.Return, domain.Tenant) };
        }
    }

    /// <summary>Returns the address's domain if its unknown recipients go on to a relay host.</summary>
    private async ValueTask<DomainRecord?> FindRelayDomainAsync(SmtpPath path, CancellationToken cancellationToken)
    {
        if (path is not { LocalPart.Length: > 0, Domain: { } name } || !RelayTarget.Accepts(path.LocalPart))
        {
            return null;
        }

        var domain = await directory.FindHostedAsync(name, cancellationToken);
        return domain is { Relay: not null } ? domain : null;
    }
}
