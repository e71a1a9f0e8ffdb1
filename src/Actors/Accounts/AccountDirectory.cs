using System.Net;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Sharing;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Resolves recipient addresses and login names. It reads the store through a <see cref="DirectoryCache"/>.
/// </summary>
public sealed class AccountDirectory : IDisposable
{
    private static readonly RecipientVerdict Unknown = new RecipientVerdict.Unknown();
    private static readonly RecipientVerdict NotLocal = new RecipientVerdict.NotLocal();
    private static readonly RecipientVerdict Disabled = new RecipientVerdict.Disabled();
    private static readonly RecipientVerdict Unavailable = new RecipientVerdict.Unavailable();

    private readonly IDirectoryStore _store;
    private readonly AccountOptions _options;
    private readonly AccountMetrics _metrics;
    private readonly DirectoryCache _cache;
    private readonly LoginResolver _logins;
    private readonly ProfileCache[] _ownCaches = [];

    public AccountDirectory(IDirectoryStore store, AccountOptions options, TimeProvider time, AccountMetrics metrics)
    {
        _store = store;
        _options = options;
        _metrics = metrics;
        _ownCaches = [NewCache(options.NameCacheEntries), NewCache(options.DomainCacheEntries)];
        _cache = new(store, null, _ownCaches[0], _ownCaches[1], metrics);
        _logins = new(_cache, null, options);
        store.Noticed += OnNoticed;

        ProfileCache NewCache(int entries) => new(entries * ProfileCache.BytesPerAccount, options.NameLifetime, time);
    }

    /// <summary>Uses the node's cache instead of its own.</summary>
    internal AccountDirectory(
        IDirectoryStore store, INameLookup? sets, AccountOptions options, ProfileCache cache, AccountMetrics metrics,
        ILoginNameStore? loginNames = null)
    {
        _store = store;
        _options = options;
        _metrics = metrics;
        _cache = new(store, sets, cache, cache, metrics);
        _logins = new(_cache, loginNames is null ? null : new(loginNames, cache), options);
    }

    /// <summary>If null, all mail for hosted domains is local.</summary>
    internal IDomainRouter? Router { get; init; }

    /// <summary>Copies for hosted addresses can wait in the queue only if a router delivers them later.</summary>
    internal bool MayQueueHosted => Router is not null;

    /// <summary>Decides whether mail for a hosted domain is local. Every way of sending asks here.</summary>
    /// <param name="from">The tenant that sends or forwards the mail, or 0 for the host.</param>
    /// <param name="relayClient">The address of the client, if it has named the recipient.</param>
    internal ValueTask<RoutingReason> RouteAsync(DomainRecord domain, TenantId from, IPAddress? relayClient = null)
    {
        var staysInside = domain.Tenant == from && domain.Routing != DomainRouting.Remote;
        return Router is null || staysInside ? new(RoutingReason.Inside) : Router.DecideAsync(domain, relayClient);
    }

    /// <inheritdoc cref="IDomainRouter.AwaitsProofAsync"/>
    internal async ValueTask<bool> AwaitsProofAsync(string domain, bool isMxHere = false) =>
        Router is not null && await Router.AwaitsProofAsync(domain, isMxHere);

    /// <summary>Returns whether the domain is hosted here, and this tenant's mail for it stays here.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> IsLocalAsync(string domain, TenantId from, CancellationToken cancellationToken) =>
        await FindHostedAsync(domain, cancellationToken) is { } hosted && (await RouteAsync(hosted, from)).IsLocal();

    /// <summary>
    /// Resolves a recipient address. An alias takes precedence over a user of the same name, and an alias that lists
    /// itself delivers to that user. user+tag resolves to user unless the name user+tag exists. Other names go to the
    /// domain's catch-all. Suspended users and all addresses of a suspended tenant are refused (550 5.2.1) and forward
    /// nothing. The postmaster is never refused (RFC 5321 §4.5.1).
    /// </summary>
    /// <param name="domain">
    /// Null for "RCPT TO:&lt;postmaster&gt;", which means the postmaster of the host's first domain in name order.
    /// </param>
    public ValueTask<RecipientVerdict> ResolveAsync(
        string localPart, string? domain, CancellationToken cancellationToken) =>
        ResolveAsync(localPart, domain, null, cancellationToken);

    /// <summary>Resolves the recipient of a message, without the groups that do not admit its sender.</summary>
    /// <param name="sender">Null only to find out where an address leads. Mail must not be sent there then.</param>
    internal async ValueTask<RecipientVerdict> ResolveAsync(
        string localPart, string? domain, ProvedSender? sender, CancellationToken cancellationToken)
    {
        try
        {
            if (domain is null)
            {
                return localPart.Equals(AddressName.Postmaster, StringComparison.OrdinalIgnoreCase)
                    ? await FirstPostmasterAsync(sender, cancellationToken)
                    : Unknown;
            }

            var isValid = AddressName.TryFold(localPart, domain, out var name);
            var read = isValid ? await _cache.PrefetchAsync(name, UseFor(sender), cancellationToken) : null;
            if (await _cache.FindDomainAsync(DomainName.Fold(domain), read, cancellationToken) is null)
            {
                return NotLocal;
            }

            return isValid ? await ResolveAsync(name, localPart, sender, read, cancellationToken) : Unknown;
        }
        catch (StoreUnavailableException)
        {
            return Unavailable;
        }
    }

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> IsOursAsync(string domain, CancellationToken cancellationToken) =>
        await _cache.FindDomainAsync(DomainName.Fold(domain), cancellationToken) is not null;

    /// <summary>Returns the tenant that owns the domain, or null if the domain is not hosted here.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<TenantId?> FindTenantAsync(string domain, CancellationToken cancellationToken) =>
        (await _cache.FindDomainAsync(DomainName.Fold(domain), cancellationToken))?.Tenant;

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal ValueTask<DomainRecord?> FindHostedAsync(string domain, CancellationToken cancellationToken) =>
        _cache.FindDomainAsync(DomainName.Fold(domain), cancellationToken);

    /// <summary>Returns whether the domain is hosted here, and has no user or alias with exactly this name.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> IsUnusedAsync(SmtpPath path) =>
        AddressName.TryFold(path.LocalPart, path.Domain ?? "", out var name)
        && await _cache.FindDomainAsync(name.Domain, CancellationToken.None) is { IsTenantSuspended: false }
        && await _cache.FindNameAsync(name, CancellationToken.None) is { Account: null, Alias: null };

    /// <summary>
    /// Finds the account for a full address, for a login name that the host has given to a user, or for a local part in
    /// the default domain or the only hosted one. Aliases and tagged addresses cannot log in. A suspended user is
    /// returned, and the caller must refuse the login.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public ValueTask<AccountRecord?> FindLoginAsync(string user, CancellationToken cancellationToken) =>
        FindLoginAsync(user, NameUse.Directory, cancellationToken);

    /// <inheritdoc cref="FindLoginAsync(string, CancellationToken)"/>
    internal ValueTask<AccountRecord?> FindLoginAsync(string user, NameUse use, CancellationToken stop) =>
        _logins.FindAsync(user, use, stop);

    /// <inheritdoc cref="LoginResolver.AddressOfAsync"/>
    internal ValueTask<string> AddressOfLoginAsync(string user, CancellationToken stop) =>
        _logins.AddressOfAsync(user, stop);

    /// <inheritdoc cref="LoginResolver.FindDefaultDomainAsync"/>
    internal ValueTask<string?> FindDefaultDomainAsync(CancellationToken stop) => _logins.FindDefaultDomainAsync(stop);

    /// <inheritdoc cref="LoginResolver.CanonicalNameOfAsync"/>
    internal ValueTask<string> CanonicalLoginAsync(string user, CancellationToken stop) =>
        _logins.CanonicalNameOfAsync(user, stop);

    /// <summary>Returns the key under which failed logins count. All names of a user have the same one.</summary>
    internal async ValueTask<LogonName> LimitKeyOfAsync(string user)
    {
        try
        {
            return LogonName.Of(await CanonicalLoginAsync(user, CancellationToken.None));
        }
        catch (StoreUnavailableException)
        {
            // The check of the password needs the same reads, and reports the outage.
            return LogonName.Of(user);
        }
    }

    /// <summary>Caches these addresses with one round trip, before they are resolved one by one.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask PrefetchAsync(IEnumerable<string> addresses, CancellationToken cancellationToken) =>
        _ = await _cache.PrefetchAsync(
            addresses.SelectMany(static one => AddressName.TryParse(one, out var name) ? new[] { name } : []),
            NameUse.Directory, cancellationToken);

    /// <summary>
    /// Finds the one user whom an address stands for, through tags, aliases and domain aliases within its tenant. A
    /// list and a catch-all stand for nobody.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<AccountRecord?> FindOwnerAsync(string address, CancellationToken cancellationToken)
    {
        if (!AddressName.TryParse(address, out var name)
            || await _cache.FindDomainAsync(name.Domain, cancellationToken) is not { Tenant: var tenant })
        {
            return null;
        }

        for (var depth = 0; depth <= _options.AliasDepthMax; depth++)
        {
            var entry = await _cache.FindRecipientAsync(name, cancellationToken);
            if (entry is not { Account: null, Alias: { } alias })
            {
                return entry.Account;
            }

            List<AddressName> hosted = [];
            foreach (var target in alias.Targets.TakeWhile(_ => hosted.Count < 2))
            {
                if (AddressName.TryParse(target, out var next)
                    && (await _cache.FindDomainAsync(next.Domain, cancellationToken))?.Tenant == tenant)
                {
                    hosted.Add(next);
                }
            }

            var isCatchAll = alias.LocalPart == AliasRecord.CatchAll;
            if (hosted is not [var only] || isCatchAll != (only.LocalPart == AliasRecord.CatchAll))
            {
                return null;
            }

            name = isCatchAll ? only with { LocalPart = name.LocalPart } : only;
        }

        return null;
    }

    /// <summary>
    /// Stores SCRAM credentials that were upgraded during a login. A failure does not affect that login; the next login
    /// tries again.
    /// </summary>
    public async ValueTask CompleteKeysAsync(
        AccountRecord account, ScramKeys keys, CancellationToken cancellationToken)
    {
        try
        {
            using var bookkeeping = new Bookkeeping();
            _ = await _store.CompleteKeysAsync(account, keys, cancellationToken);
        }
        catch (StoreUnavailableException)
        {
            // Operations that depend on the store report the outage.
        }
    }

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> IsTenantSuspendedAsync(string domain, CancellationToken cancellationToken) =>
        await _cache.FindDomainAsync(DomainName.Fold(domain), cancellationToken) is { IsTenantSuspended: true };

    /// <summary>Whether the address belongs to a suspended user or tenant. The postmaster counts too.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> IsSuspendedAsync(SmtpPath address, CancellationToken cancellationToken) =>
        AddressName.TryFold(address.LocalPart, address.Domain ?? "", out var name)
        && await IsSuspendedAsync(name, await _cache.FindRecipientAsync(name, cancellationToken), cancellationToken);

    /// <summary>Looks for a suspended or nonexistent address among those that an address expands to.</summary>
    /// <returns>Disabled, Unknown, or null if there is none.</returns>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<RecipientVerdict?> FindBrokenLinkAsync(
        SmtpPath address, CancellationToken cancellationToken)
    {
        if (!AddressName.TryFold(address.LocalPart, address.Domain ?? "", out var name))
        {
            return Unknown;
        }

        var entry = await _cache.FindRecipientAsync(name, cancellationToken);
        return entry switch
        {
            _ when await IsSuspendedAsync(name, entry, cancellationToken) => Disabled,
            { Alias: null } => null,
            { Alias.LocalPart: AliasRecord.CatchAll } => Unknown,
            _ => await FollowAsync(name, address.LocalPart, entry, null, cancellationToken) switch
            {
                { MetSuspended: true } => Disabled,
                { MetAbsent: true } => Unknown,
                _ => null,
            },
        };
    }

    /// <summary>
    /// Returns the tenant of a recipient's domain. A bare postmaster belongs to the host's first domain.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<TenantId?> FindTenantAsync(SmtpPath recipient, CancellationToken cancellationToken) =>
        (recipient.Domain is { } domain
            ? await FindHostedAsync(domain, cancellationToken)
            : await _cache.HostDomainAsync(cancellationToken))?.Tenant;

    private static NameUse UseFor(ProvedSender? sender) => sender is null ? NameUse.Directory : NameUse.Delivery;

    private AliasExpansion NewExpansion(TenantId tenant, ProvedSender? sender = null) =>
        new(tenant, _options.AliasDepthMax, _options.AliasTargetsMax) { Sender = sender };

    private void OnNoticed(string name) => Array.ForEach(_ownCaches, cache => cache.Apply([OldNotices.Parse(name)]));

    public void Dispose() => _store.Noticed -= OnNoticed;

    /// <summary>
    /// Decides which addresses are a user's own: the login address with or without a tag, and the aliases of the user's
    /// tenant that lead to it. Forwarding and the aliases of other tenants neither give nor take that right
    /// (invariant I12).
    /// </summary>
    /// <param name="shared">If the result is false, it has received the shared mailboxes that own the address.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> IsOwnAsync(
        SmtpPath address, SaslIdentity user, CancellationToken cancellationToken, List<AccountRecord>? shared = null)
    {
        if (!AddressName.TryFold(address.LocalPart, address.Domain ?? "", out var name))
        {
            return false;
        }

        AliasExpansion? expansion = null;
        NameSet? read = null;
        var depth = 0;
        while (true)
        {
            if (await FindTenantAsync(name.Domain, cancellationToken) is { } tenant)
            {
                var (alias, account) = await _cache.FindRecipientAsync(name, read, cancellationToken);
                if (account?.Id == user.Account)
                {
                    return true;
                }

                if (account is { IsShared: true })
                {
                    shared?.Add(account);
                }

                // An alias with the name of a user is that user's forwarding.
                if (account is null && alias is not null && tenant == user.Tenant)
                {
                    expansion ??= NewExpansion(user.Tenant);
                    expansion.Follow(name, name.LocalPart, alias, depth, null, default);
                }
            }

            if (expansion is null || !expansion.TryNext(out var next))
            {
                return false;
            }

            read = expansion.LevelOf(next) is { } level
                ? await _cache.PrefetchAsync(level, NameUse.Directory, cancellationToken) : read;
            (name, depth) = (next.Name, next.Depth);
        }
    }

    /// <param name="spelling">The local part before it was folded, which a wildcard alias passes on.</param>
    private async ValueTask<RecipientVerdict> ResolveAsync(
        AddressName name, string spelling, ProvedSender? sender, NameSet? read, CancellationToken cancellationToken)
    {
        var entry = await _cache.FindRecipientAsync(name, read, cancellationToken);
        if (entry.Account is { IsAtRelayHost: true, Suspended: false }
            && await _cache.FindDomainAsync(name.Domain, cancellationToken) is { Relay: not null })
        {
            // The address is relayed like any unknown one. The other server applies the user's forwarding.
            return Unknown;
        }

        var verdict = entry.Alias is not null
            ? await ExpandActiveAsync(name, spelling, entry, sender, cancellationToken)
            : await IsSuspendedAsync(name, entry, cancellationToken) ? Disabled
            : entry.Mailbox ?? Unknown;
        if (!name.IsPostmaster || verdict is RecipientVerdict.Local or RecipientVerdict.Unavailable)
        {
            return verdict;
        }

        return entry.Mailbox ?? await FirstPostmasterAsync(sender, cancellationToken);
    }

    private async ValueTask<bool> IsSuspendedAsync(
        AddressName name, NameEntry entry, CancellationToken cancellationToken) => entry.Account?.Suspended
        ?? await _cache.FindDomainAsync(name.Domain, cancellationToken) is { IsTenantSuspended: true };

    /// <summary>
    /// Expands an alias unless it is suspended. A suspended postmaster's alias still delivers to local mailboxes, so
    /// that the mail is read.
    /// </summary>
    private async ValueTask<RecipientVerdict> ExpandActiveAsync(
        AddressName name, string spelling, NameEntry entry, ProvedSender? sender, CancellationToken cancellationToken)
    {
        if (!await IsSuspendedAsync(name, entry, cancellationToken))
        {
            return await ExpandAsync(name, spelling, entry, sender, cancellationToken);
        }

        var verdict = name.IsPostmaster
            ? await ExpandAsync(name, spelling, entry, sender, cancellationToken) : Disabled;
        return verdict is RecipientVerdict.Local { Mailboxes.IsEmpty: false } local
            ? local with { Elsewhere = [] } : Disabled;
    }

    /// <summary>Expands an alias breadth first. Each name is followed only once, so loops terminate.</summary>
    private async ValueTask<AliasExpansion> FollowAsync(
        AddressName origin, string spelling, NameEntry first, ProvedSender? sender, CancellationToken cancellationToken)
    {
        var tenant = (await _cache.FindDomainAsync(origin.Domain, cancellationToken))?.Tenant ?? default;
        var expansion = NewExpansion(tenant, sender);
        expansion.Follow(
            origin, spelling, first.Alias!, 0, first.ActiveMailbox,
            new(RouteKind.Forward, tenant, first.Account?.Id ?? default), first.Account);
        NameSet? read = null;
        while (expansion.TryNext(out var target))
        {
            read = expansion.LevelOf(target) is { } level
                ? await _cache.PrefetchAsync(level, UseFor(sender), cancellationToken) : read;
            var domain = await _cache.FindDomainAsync(target.Name.Domain, read, cancellationToken);
            if (target.Confined is { } confined && !await StaysInTenantAsync(target, domain, confined.Tenant))
            {
                expansion.Reach(confined.Tenant, confined);
                expansion.Keep(confined);
            }
            else if (domain is not null && await IsLocalAsync(target, domain))
            {
                var entry = await _cache.FindRecipientAsync(target.Name, read, cancellationToken);
                await AddHostedAsync(expansion, target, domain, entry, cancellationToken);
            }
            else if (_options.ForwardsElsewhere && (target.MayPassOn || !target.IsWildcard))
            {
                expansion.AddRemote(target with { FollowsMx = domain is not null });
            }
            else
            {
                _metrics.AliasTargetUnresolved();
            }
        }

        return expansion;
    }

    /// <summary>Mail that is delivered here for a remote domain also follows that domain's own aliases here.</summary>
    private async ValueTask<bool> IsLocalAsync(AliasExpansion.Target target, DomainRecord domain) =>
        target.Name.Domain == target.AliasDomain || (await RouteAsync(domain, target.Route.Tenant)).IsLocal();

    private async ValueTask<bool> StaysInTenantAsync(
        AliasExpansion.Target target, DomainRecord? domain, TenantId tenant) =>
        domain?.Tenant == tenant && await IsLocalAsync(target, domain);

    private async ValueTask AddHostedAsync(
        AliasExpansion expansion, AliasExpansion.Target target, DomainRecord domain, NameEntry entry,
        CancellationToken cancellationToken)
    {
        var isAtRelayHost = entry.Account?.IsAtRelayHost ?? (entry.Alias is null || target.IsItself);
        var isRelayed = isAtRelayHost && domain.Relay is not null && target.MayPassOn;
        expansion.Reach(domain.Tenant, entry.Account);
        if (await IsSuspendedAsync(target.Name, entry, cancellationToken))
        {
            expansion.MetSuspended = true;
            _metrics.AliasTargetUnresolved();
        }
        else if ((isRelayed || !entry.IsAbsent) && await IsHeldBackAsync(target, domain, entry, cancellationToken))
        {
            await HoldBackAsync(expansion, target with { Reached = entry.ActiveMailbox }, cancellationToken);
        }
        else if (isRelayed)
        {
            expansion.AddRemote(target with { IsForRelayDomain = true });
        }
        else if (entry.Alias is not null && !target.IsItself)
        {
            var user = entry.Account?.Id ?? (domain.Tenant == target.Route.Tenant ? target.Route.User : default);
            expansion.Follow(
                target.Name, target.Path.LocalPart, entry.Alias, target.Depth, entry.ActiveMailbox ?? target.Owner,
                new(RouteKind.Forward, domain.Tenant, user), entry.Account ?? target.Locked ?? target.Confined);
        }
        else if (!expansion.Add(entry.Account, target))
        {
            _metrics.AliasTargetUnresolved();
        }
    }

    /// <summary>Returns whether the target would take mail out of a locked mailbox or tenant.</summary>
    private async ValueTask<bool> IsHeldBackAsync(
        AliasExpansion.Target target, DomainRecord domain, NameEntry entry, CancellationToken cancellationToken)
    {
        if (domain.Tenant == target.Route.Tenant)
        {
            return target.Locked is { } locked && entry.Account is { } reached && reached.Id != locked.Id;
        }

        return target.Locked is not null
            || await _cache.FindDomainAsync(target.AliasDomain, cancellationToken) is { TenantLock: HostLock.Locked };
    }

    /// <summary>
    /// Queues the copy, which then waits like one for a remote target. Without a router, the locked user or the
    /// postmaster keeps the message instead.
    /// </summary>
    private async ValueTask HoldBackAsync(
        AliasExpansion expansion, AliasExpansion.Target target, CancellationToken cancellationToken)
    {
        if (MayQueueHosted)
        {
            expansion.AddRemote(target);
        }
        else if (target.Locked is null && AddressName.TryFold(AddressName.Postmaster, target.AliasDomain, out var name)
            && await _cache.FindNameAsync(name, cancellationToken) is { Account: { } postmaster })
        {
            expansion.Reach(postmaster.Tenant, postmaster);
            expansion.Keep(postmaster);
        }
    }

    private async ValueTask<RecipientVerdict> ExpandAsync(
        AddressName origin, string spelling, NameEntry first, ProvedSender? sender, CancellationToken cancellationToken)
    {
        var expansion = await FollowAsync(origin, spelling, first, sender, cancellationToken);
        if (expansion.LimitExceeded)
        {
            _metrics.AliasLimitExceeded();
            return Unavailable;
        }

        return expansion switch
        {
            { RemoteTargets.Count: > 0 } or { Mailboxes.Count: > 0 } =>
                new RecipientVerdict.Local([.. expansion.Mailboxes])
            {
                Elsewhere = expansion.RemoteTargets.Count == 0 ? [] : expansion.RemoteTargetsOf(origin),
                Expansion = expansion.Details,
            },
            { ClosedGroup: { } group } => new RecipientVerdict.Refused(
                group.Writers == GroupWriters.Members ? SmtpReplies.MembersOnly : SmtpReplies.TenantOnly),
            { MetSuspended: true } => Disabled,
            _ => Unknown,
        };
    }

    /// <summary>
    /// Resolves the postmaster of the first domain that the host has added, which is taken to be the operator's. This
    /// is the fallback for a postmaster address that has no mailbox.
    /// </summary>
    private async ValueTask<RecipientVerdict> FirstPostmasterAsync(
        ProvedSender? sender, CancellationToken cancellationToken)
    {
        if (await _cache.HostDomainAsync(cancellationToken) is not { } first
            || !AddressName.TryFold(AddressName.Postmaster, first.Name, out var name))
        {
            return Unknown;
        }

        var entry = await _cache.FindNameAsync(name, cancellationToken);
        var verdict = entry.Alias is null ? Unknown
            : await ExpandActiveAsync(name, name.LocalPart, entry, sender, cancellationToken);
        return verdict is RecipientVerdict.Local ? verdict : entry.Mailbox ?? Unknown;
    }
}
