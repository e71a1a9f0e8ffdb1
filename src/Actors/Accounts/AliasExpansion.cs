using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>The state of an alias expansion: the targets still to look up and the mailboxes found so far.</summary>
/// <param name="tenant">The tenant of the address that is expanded.</param>
internal sealed class AliasExpansion(TenantId tenant, int depthMax, int targetsMax)
{
    private readonly Queue<Target> _targets = new();
    private readonly Dictionary<(AddressName Name, AccountId? Confined), MailboxId> _followed = [];
    private readonly Dictionary<CopyTarget, MailboxId> _heldForwarders = [];
    private readonly HashSet<MailboxId> _seen = [];
    private readonly List<MailboxId> _mailboxes = [];
    private readonly HashSet<(SmtpPath Path, MailboxId? Owner, MailRoute Route)> _seenRemote = [];
    private readonly List<Target> _remoteTargets = [];
    private Dictionary<MailboxId, TenantId>? _tenants;
    private Dictionary<MailboxId, string>? _tagged;
    private bool _leavesTenant;
    private int _count;
    private int _listedDepth;
    private bool _passesHeld;

    /// <summary>The <see cref="Target.HeldForwarder"/> of the target that is being looked up.</summary>
    private MailboxId _heldForwarder;

    /// <summary>The local mailboxes, in the order found and without duplicates.</summary>
    public IReadOnlyList<MailboxId> Mailboxes => _mailboxes;

    /// <summary>The remote addresses in the order found, once for each forwarder, whose sender list applies.</summary>
    public IReadOnlyList<Target> RemoteTargets => _remoteTargets;

    /// <summary>Null if the alias stays in its tenant, names no tag, and passes no held mailbox.</summary>
    public AliasResult? Details => _leavesTenant || _tagged is not null || _passesHeld
        ? new(_leavesTenant, _tenants ?? [], _tagged ?? []) { HeldForwarders = HeldForwarders } : null;

    private Dictionary<CopyTarget, MailboxId>? HeldForwarders => _passesHeld ? _heldForwarders : null;

    /// <summary>Groups that do not admit this sender are left out. If it is null, no group is.</summary>
    public ProvedSender? Sender { get; init; }

    /// <summary>The first group that was left out, or null.</summary>
    public AliasGroup? ClosedGroup { get; private set; }

    public bool MetSuspended { get; set; }

    /// <summary>A target in one of our domains does not exist.</summary>
    public bool MetAbsent { get; private set; }

    /// <summary>
    /// True if the alias is nested too deeply or has too many targets. The result is then incomplete and must not be
    /// used.
    /// </summary>
    public bool LimitExceeded { get; private set; }

    /// <summary>For the first target of each depth, returns the names of all at that depth. Otherwise null.</summary>
    public IEnumerable<AddressName>? LevelOf(in Target taken)
    {
        (var isFirst, _listedDepth) = (taken.Depth > _listedDepth, taken.Depth);
        return isFirst ? _targets.Select(static target => target.Name).Prepend(taken.Name) : null;
    }

    public bool TryNext(out Target target)
    {
        target = default;
        var hasNext = !LimitExceeded && _targets.TryDequeue(out target);
        _heldForwarder = target.HeldForwarder;
        return hasNext;
    }

    /// <param name="depth">The number of aliases between the recipient and this alias.</param>
    /// <param name="owner">The mailbox of the last user whose forwarding led to this alias, or null.</param>
    /// <param name="route">Names the tenant and the user who forward to the targets.</param>
    /// <param name="spelling">The local part of the name, before it was folded.</param>
    /// <param name="forwarder">The user in <paramref name="route"/>, whose switch applies to the targets.</param>
    public void Follow(
        AddressName name, string spelling, AliasRecord alias, int depth, MailboxId? owner, MailRoute route,
        AccountRecord? forwarder = null)
    {
        var held = PassForwarder(forwarder);

        // The copy in a locked mailbox makes its quota limit the forwards that wait.
        var locked = forwarder is { IsLocked: true } ? forwarder : null;
        if (locked is not null)
        {
            Keep(locked);
        }

        if (Sender is { } sender && alias.Group?.Admits(sender) == false)
        {
            // A user who forwards to the group keeps the mail that the group does not accept.
            ClosedGroup ??= alias.Group;
            if (owner is { } mailbox && _seen.Add(mailbox))
            {
                _mailboxes.Add(mailbox);
            }

            return;
        }

        // An alias that was first reached through a confined or locked user must still work for everybody else.
        var confined = forwarder is { MayForwardOutside: false } ? forwarder : null;
        if (!TryBegin((name, (confined ?? locked)?.Id), ref held))
        {
            return;
        }

        if (depth >= depthMax)
        {
            LimitExceeded = true;
            return;
        }

        foreach (var address in alias.Targets)
        {
            if (++_count > targetsMax)
            {
                LimitExceeded = true;
                return;
            }

            // Remote servers may treat local parts as case-sensitive (RFC 5321 §2.4), so the path keeps the spelling.
            var path = SmtpAddress.Read(address);
            var isSameName = path.LocalPart == AliasRecord.CatchAll;
            if (AddressName.TryFold(isSameName ? name.LocalPart : path.LocalPart, path.Domain ?? "", out var target))
            {
                _targets.Enqueue(new Target(
                    target, isSameName ? new(spelling, target.Domain) : path, depth + 1, target == name, owner)
                {
                    Route = route, IsWildcard = isSameName, Confined = confined, AliasDomain = name.Domain,
                    Locked = locked, HeldForwarder = held,
                });
            }
        }
    }

    /// <summary>Records that a target is in a hosted domain of this tenant.</summary>
    /// <param name="user">The user who has that address, or null.</param>
    public void Reach(TenantId reached, AccountRecord? user)
    {
        _leavesTenant |= reached != tenant;
        if (reached != tenant && user is not null)
        {
            (_tenants ??= [])[user.Id.Mailbox] = reached;
        }
    }

    /// <summary>Adds the account's mailbox. Returns false if the account is missing or suspended.</summary>
    public bool Add(AccountRecord? account, in Target target)
    {
        if (account is null || account.Suspended)
        {
            MetSuspended |= account is not null;
            MetAbsent |= account is null;
            return false;
        }

        RecordWay(new(account.Id.Mailbox));
        if (_seen.Add(account.Id.Mailbox))
        {
            _mailboxes.Add(account.Id.Mailbox);
        }

        // The tag of a wildcard target is the recipient's own.
        if (!target.IsWildcard && !target.Name.LocalPart.Equals(account.LocalPart, StringComparison.OrdinalIgnoreCase)
            && target.Name.TryWithoutTag(out _))
        {
            (_tagged ??= []).TryAdd(account.Id.Mailbox, SmtpAddress.Write(target.Path));
        }

        return true;
    }

    /// <summary>Delivers to a user's own mailbox in place of a target that the user may not forward to.</summary>
    public void Keep(AccountRecord user)
    {
        if (_seen.Add(user.Id.Mailbox))
        {
            _mailboxes.Add(user.Id.Mailbox);
        }
    }

    public void AddRemote(in Target target)
    {
        RecordWay(new(default, SmtpAddress.Write(target.Path)));
        if (_seenRemote.Add((target.Path, target.Owner, target.Route)))
        {
            _remoteTargets.Add(target);
        }
    }

    /// <summary>Returns the remote targets of the address, which are queued under its tenant.</summary>
    public ImmutableArray<RemoteTarget> RemoteTargetsOf(AddressName origin)
    {
        var address = SmtpAddress.Write(new(origin.LocalPart, origin.Domain));
        var untagged = origin.TryWithoutTag(out var plain) ? plain : origin;
        return [.. _remoteTargets.Where(to => to.Reached is not { } held || !_seen.Contains(held)).Select(TargetOf)];

        RemoteTarget TargetOf(Target to)
        {
            var queue = new QueueKey(DomainName.ToAscii(to.Name.Domain), tenant);

            // The recipient's own copy is not forwarded. Its relay host would take a Delivered-To field for a loop.
            return to is { IsForRelayDomain: true, IsItself: true } && (to.Name == origin || to.Name == untagged)
                ? new(address, queue) { IsForRelayDomain = true, IsRelayed = true }
                : new(SmtpAddress.Write(to.Path), queue, address, to.Owner)
                {
                    IsForRelayDomain = to.IsForRelayDomain,
                    FollowsMx = to.FollowsMx,
                    HeldFor = to.Reached,
                    Route = to.Route with
                    {
                        Kind = to.IsForRelayDomain ? RouteKind.ForwardToRelayHost : RouteKind.Forward,
                        HasCopy = _seen.Contains(to.Route.User.Mailbox),
                    },
                };
        }
    }

    /// <summary>Returns the mailbox for whose copy this user's targets wait, or 0.</summary>
    private MailboxId PassForwarder(AccountRecord? forwarder)
    {
        if (forwarder is null)
        {
            return _heldForwarder;
        }

        RecordWay(new(forwarder.Id.Mailbox));
        var isHeld = !forwarder.Allows(MailboxAction.Deliver);
        _passesHeld |= isHeld;

        // A copy that waits for another user's hold may also go to the relay host, if its own user leaves meanwhile.
        var hasWaitingCopy = isHeld || _heldForwarder != default;
        return hasWaitingCopy ? forwarder.Id.Mailbox : default;
    }

    /// <summary>An alias is followed once, and again only if another way changes what its targets wait for.</summary>
    private bool TryBegin((AddressName, AccountId?) alias, ref MailboxId held)
    {
        if (_followed.TryGetValue(alias, out var first))
        {
            held = ForwardingWays.Merge(_heldForwarders, first, held);
            if (held == first)
            {
                return false;
            }
        }

        _followed[alias] = held;
        return true;
    }

    private void RecordWay(CopyTarget target) => ForwardingWays.Add(_heldForwarders, target, _heldForwarder);

    /// <param name="Path">The target as spelled in the alias.</param>
    /// <param name="IsItself">True if the alias lists itself, which means the user of that name.</param>
    /// <param name="Owner">
    /// The mailbox of the last user whose forwarding led to this target, or null if there is none.
    /// </param>
    public readonly record struct Target(AddressName Name, SmtpPath Path, int Depth, bool IsItself, MailboxId? Owner)
    {
        /// <summary>The last forwarder on the way here whose own copy waits for a move, or 0.</summary>
        public MailboxId HeldForwarder { get; init; }

        public bool IsForRelayDomain { get; init; }

        public bool FollowsMx { get; init; }

        /// <summary>The mailbox of a copy that a lock holds back. It is not needed if that gets one now.</summary>
        public MailboxId? Reached { get; init; }

        /// <summary>False if the next server might take the local part for a route to another domain.</summary>
        public bool MayPassOn => JunkControl.RelayTarget.Accepts(Name.LocalPart);

        /// <summary>The user whose forwarding led here, if the host has locked that user.</summary>
        public AccountRecord? Locked { get; init; }

        /// <summary>True if the local part is not the alias's, but the one that the sender has chosen.</summary>
        public bool IsWildcard { get; init; }

        public MailRoute Route { get; init; }

        /// <summary>The domain of the alias that lists the target.</summary>
        public required string AliasDomain { get; init; }

        /// <summary>The user whose forwarding led here, if that user may not forward outside the tenant.</summary>
        public AccountRecord? Confined { get; init; }
    }
}
