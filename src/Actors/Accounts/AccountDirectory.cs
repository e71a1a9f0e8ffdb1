using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Resolves recipient addresses and login names. Results from the store are kept in bounded caches, including negative
/// results. A directory change invalidates the entries of its domain, and all entries expire after
/// <see cref="AccountOptions.NameLifetime"/>.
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
    private readonly BoundedCache<AddressName, NameEntry> _names;
    private readonly BoundedCache<string, DomainRecord?> _domains;

    // Entry 0 has the first two domains in name order, and entry 1 the host's first domain.
    private readonly BoundedCache<int, ImmutableArray<DomainRecord>> _first;

    public AccountDirectory(IDirectoryStore store, AccountOptions options, TimeProvider time, AccountMetrics metrics)
    {
        _store = store;
        _options = options;
        _metrics = metrics;
        _names = new(options.NameCacheEntries, options.NameLifetime, time);
        _domains = new(options.DomainCacheEntries, options.NameLifetime, time);
        _first = new(4, options.NameLifetime, time);
        store.Changed += Drop;
    }

    /// <summary>
    /// Resolves a recipient address. An alias takes precedence over a user of the same name, and an alias that lists
    /// itself delivers to that user. user+tag resolves to user unless the name user+tag exists. Other names go to the
    /// domain's catch-all. Suspended users and all addresses of a suspended tenant are refused (550 5.2.1) and forward
    /// nothing. The postmaster is never refused (RFC 5321 §4.5.1).
    /// </summary>
    /// <param name="domain">
    /// Null for "RCPT TO:&lt;postmaster&gt;", which means the postmaster of the host's first domain in name order.
    /// </param>
    public async ValueTask<RecipientVerdict> ResolveAsync(
        string localPart, string? domain, CancellationToken cancellationToken)
    {
        try
        {
            if (domain is null)
            {
                return localPart.Equals(AddressName.Postmaster, StringComparison.OrdinalIgnoreCase)
                    ? await FirstPostmasterAsync(cancellationToken)
                    : Unknown;
            }

            if (await FindDomainAsync(DomainName.Fold(domain), cancellationToken) is null)
            {
                return NotLocal;
            }

            return AddressName.TryFold(localPart, domain, out var name)
                ? await ResolveAsync(name, localPart, cancellationToken)
                : Unknown;
        }
        catch (StoreUnavailableException)
        {
            return Unavailable;
        }
    }

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> IsOursAsync(string domain, CancellationToken cancellationToken) =>
        await FindDomainAsync(DomainName.Fold(domain), cancellationToken) is not null;

    /// <summary>Returns the tenant that owns the domain, or null if the domain is not hosted here.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<TenantId?> FindTenantAsync(string domain, CancellationToken cancellationToken) =>
        (await FindDomainAsync(DomainName.Fold(domain), cancellationToken))?.Tenant;

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal ValueTask<DomainRecord?> FindHostedAsync(string domain, CancellationToken cancellationToken) =>
        FindDomainAsync(DomainName.Fold(domain), cancellationToken);

    /// <summary>
    /// Finds the account for a login name. The name must be a full address; a bare local part works only if exactly one
    /// domain is hosted, because it is unambiguous then. Aliases and tagged addresses cannot log in. A suspended user
    /// is returned, and the caller must refuse the login.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<AccountRecord?> FindLoginAsync(string user, CancellationToken cancellationToken)
    {
        if (!user.Contains('@'))
        {
            var first = await FirstDomainsAsync(cancellationToken);
            if (first.Length != 1)
            {
                return null;
            }

            return AddressName.TryFold(user, first[0].Name, out var bare)
                ? (await FindNameAsync(bare, cancellationToken)).Account
                : null;
        }

        if (!AddressName.TryParse(user, out var name)
            || await FindDomainAsync(name.Domain, cancellationToken) is null)
        {
            return null;
        }

        return (await FindNameAsync(name, cancellationToken)).Account;
    }

    /// <summary>
    /// Finds the one user whom an address stands for, through tags, aliases and domain aliases within its tenant. A
    /// list and a catch-all stand for nobody.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<AccountRecord?> FindOwnerAsync(string address, CancellationToken cancellationToken)
    {
        if (!AddressName.TryParse(address, out var name)
            || await FindDomainAsync(name.Domain, cancellationToken) is not { Tenant: var tenant })
        {
            return null;
        }

        for (var depth = 0; depth <= _options.AliasDepthMax; depth++)
        {
            var entry = await FindRecipientAsync(name, cancellationToken);
            if (entry is not { Account: null, Alias: { } alias })
            {
                return entry.Account;
            }

            List<AddressName> hosted = [];
            foreach (var target in alias.Targets.TakeWhile(_ => hosted.Count < 2))
            {
                if (AddressName.TryParse(target, out var next)
                    && (await FindDomainAsync(next.Domain, cancellationToken))?.Tenant == tenant)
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
            _ = await _store.CompleteKeysAsync(account, keys, cancellationToken);
        }
        catch (StoreUnavailableException)
        {
            // Operations that depend on the store report the outage.
        }
    }

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> IsTenantSuspendedAsync(string domain, CancellationToken cancellationToken) =>
        await FindDomainAsync(DomainName.Fold(domain), cancellationToken) is { IsTenantSuspended: true };

    /// <summary>Whether the address belongs to a suspended user or tenant. The postmaster counts too.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> IsSuspendedAsync(SmtpPath address, CancellationToken cancellationToken) =>
        AddressName.TryFold(address.LocalPart, address.Domain ?? "", out var name)
        && await IsSuspendedAsync(name, await FindRecipientAsync(name, cancellationToken), cancellationToken);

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

        var entry = await FindRecipientAsync(name, cancellationToken);
        return entry switch
        {
            _ when await IsSuspendedAsync(name, entry, cancellationToken) => Disabled,
            { Alias: null } => null,
            { Alias.LocalPart: AliasRecord.CatchAll } => Unknown,
            _ => await FollowAsync(name, address.LocalPart, entry, cancellationToken) switch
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
            ? await FindHostedAsync(domain, cancellationToken) : await HostDomainAsync(cancellationToken))?.Tenant;

    /// <summary>Returns the alias and the user that the mail for a name goes to first.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    private async ValueTask<(AliasRecord? Alias, AccountRecord? Account)> FindEntryAsync(
        AddressName name, CancellationToken cancellationToken)
    {
        var (alias, account) = await FindRecipientAsync(name, cancellationToken);
        return (alias, account);
    }

    private AliasExpansion NewExpansion(TenantId tenant) =>
        new(tenant, _options.AliasDepthMax, _options.AliasTargetsMax);

    public void Dispose() => _store.Changed -= Drop;

    /// <summary>
    /// Decides which addresses are a user's own: the login address with or without a tag, and the aliases of the user's
    /// tenant that lead to it. Forwarding and the aliases of other tenants neither give nor take that right
    /// (invariant I12).
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    internal async ValueTask<bool> IsOwnAsync(SmtpPath address, SaslIdentity user, CancellationToken cancellationToken)
    {
        if (!AddressName.TryFold(address.LocalPart, address.Domain ?? "", out var name))
        {
            return false;
        }

        AliasExpansion? expansion = null;
        var depth = 0;
        while (true)
        {
            if (await FindTenantAsync(name.Domain, cancellationToken) is { } tenant)
            {
                var (alias, account) = await FindEntryAsync(name, cancellationToken);
                if (account?.Id == user.Account)
                {
                    return true;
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

            (name, depth) = (next.Name, next.Depth);
        }
    }

    /// <param name="spelling">The local part before it was folded, which a wildcard alias passes on.</param>
    private async ValueTask<RecipientVerdict> ResolveAsync(
        AddressName name, string spelling, CancellationToken cancellationToken)
    {
        var entry = await FindRecipientAsync(name, cancellationToken);
        if (entry.Account is { IsAtRelayHost: true, Suspended: false }
            && await FindDomainAsync(name.Domain, cancellationToken) is { Relay: not null })
        {
            // The address is relayed like any unknown one. The other server applies the user's forwarding.
            return Unknown;
        }

        var verdict = entry.Alias is not null ? await ExpandActiveAsync(name, spelling, entry, cancellationToken)
            : await IsSuspendedAsync(name, entry, cancellationToken) ? Disabled
            : entry.Mailbox ?? Unknown;
        if (!name.IsPostmaster || verdict is RecipientVerdict.Local or RecipientVerdict.Unavailable)
        {
            return verdict;
        }

        return entry.Mailbox ?? await FirstPostmasterAsync(cancellationToken);
    }

    private async ValueTask<bool> IsSuspendedAsync(
        AddressName name, NameEntry entry, CancellationToken cancellationToken) => entry.Account?.Suspended
        ?? await FindDomainAsync(name.Domain, cancellationToken) is { IsTenantSuspended: true };

    /// <summary>
    /// Expands an alias unless it is suspended. A suspended postmaster's alias still delivers to local mailboxes, so
    /// that the mail is read.
    /// </summary>
    private async ValueTask<RecipientVerdict> ExpandActiveAsync(
        AddressName name, string spelling, NameEntry entry, CancellationToken cancellationToken)
    {
        if (!await IsSuspendedAsync(name, entry, cancellationToken))
        {
            return await ExpandAsync(name, spelling, entry, cancellationToken);
        }

        var verdict = name.IsPostmaster ? await ExpandAsync(name, spelling, entry, cancellationToken) : Disabled;
        return verdict is RecipientVerdict.Local { Mailboxes.IsEmpty: false } local
            ? local with { Elsewhere = [] } : Disabled;
    }

    /// <summary>Expands an alias breadth first. Each name is followed only once, so loops terminate.</summary>
    private async ValueTask<AliasExpansion> FollowAsync(
        AddressName origin, string spelling, NameEntry first, CancellationToken cancellationToken)
    {
        var tenant = (await FindDomainAsync(origin.Domain, cancellationToken))?.Tenant ?? default;
        var expansion = NewExpansion(tenant);
        expansion.Follow(
            origin, spelling, first.Alias!, 0, first.ActiveMailbox,
            new(RouteKind.Forward, tenant, first.Account?.Id ?? default), first.Account);
        while (expansion.TryNext(out var target))
        {
            var mayPassOn = JunkControl.RelayTarget.Accepts(target.Name.LocalPart);
            var domain = await FindDomainAsync(target.Name.Domain, cancellationToken);
            if (target.Confined is { } confined && domain?.Tenant != confined.Tenant)
            {
                expansion.Keep(confined);
                continue;
            }

            if (domain is null)
            {
                // The next server might take a local part that the sender has chosen for a route to another domain.
                if (_options.ForwardsElsewhere && (mayPassOn || !target.IsWildcard))
                {
                    expansion.AddRemote(target);
                }
                else
                {
                    _metrics.AliasTargetUnresolved();
                }

                continue;
            }

            var entry = await FindRecipientAsync(target.Name, cancellationToken);
            expansion.Reach(domain.Tenant, entry.Account);
            if (await IsSuspendedAsync(target.Name, entry, cancellationToken))
            {
                expansion.MetSuspended = true;
                _metrics.AliasTargetUnresolved();
            }
            else if (entry.Account is { IsAtRelayHost: true } && domain.Relay is not null && mayPassOn)
            {
                expansion.AddRemote(target with { IsForRelayDomain = true });
            }
            else if (entry.Alias is not null && !target.IsItself)
            {
                var user = entry.Account?.Id ?? (domain.Tenant == target.Route.Tenant ? target.Route.User : default);
                expansion.Follow(
                    target.Name, target.Path.LocalPart, entry.Alias, target.Depth, entry.ActiveMailbox ?? target.Owner,
                    new(RouteKind.Forward, domain.Tenant, user), entry.Account ?? target.Confined);
            }
            else if (entry.Account is null && domain.Relay is not null && mayPassOn)
            {
                expansion.AddRemote(target with { IsForRelayDomain = true });
            }
            else if (!expansion.Add(entry.Account, target))
            {
                _metrics.AliasTargetUnresolved();
            }
        }

        return expansion;
    }

    private async ValueTask<RecipientVerdict> ExpandAsync(
        AddressName origin, string spelling, NameEntry first, CancellationToken cancellationToken)
    {
        var expansion = await FollowAsync(origin, spelling, first, cancellationToken);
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
            { MetSuspended: true } => Disabled,
            _ => Unknown,
        };
    }

    /// <summary>
    /// Resolves the postmaster of the first domain that the host has added, which is taken to be the operator's. This
    /// is the fallback for a postmaster address that has no mailbox.
    /// </summary>
    private async ValueTask<RecipientVerdict> FirstPostmasterAsync(CancellationToken cancellationToken)
    {
        if (await HostDomainAsync(cancellationToken) is not { } first
            || !AddressName.TryFold(AddressName.Postmaster, first.Name, out var name))
        {
            return Unknown;
        }

        var entry = await FindNameAsync(name, cancellationToken);
        var verdict = entry.Alias is null ? Unknown
            : await ExpandActiveAsync(name, name.LocalPart, entry, cancellationToken);
        return verdict is RecipientVerdict.Local ? verdict : entry.Mailbox ?? Unknown;
    }

    private async ValueTask<DomainRecord?> HostDomainAsync(CancellationToken cancellationToken)
    {
        if (!_first.TryGet(1, out var first))
        {
            var version = _first.Version;
            first = await _store.FindHostDomainAsync(cancellationToken) is { } found ? [found] : [];
            _first.Set(1, first, version);
        }

        return first.FirstOrDefault();
    }

    /// <summary>Looks up the name itself, then the name without its tag, then the domain's catch-all.</summary>
    private async ValueTask<NameEntry> FindRecipientAsync(AddressName name, CancellationToken cancellationToken)
    {
        var entry = await FindNameAsync(name, cancellationToken);
        if (entry.IsAbsent && name.TryWithoutTag(out var untagged))
        {
            entry = await FindNameAsync(untagged, cancellationToken);
        }

        return entry.IsAbsent && await FindNameAsync(name.CatchAll, cancellationToken) is { Alias: not null } all
            ? all
            : entry;
    }

    private async ValueTask<NameEntry> FindNameAsync(AddressName name, CancellationToken cancellationToken)
    {
        if (name.IsNobodys)
        {
            return NameEntry.Absent;
        }

        if (_names.TryGet(name, out var held))
        {
            _metrics.NameFound(cached: true);
            return held;
        }

        _metrics.NameFound(cached: false);
        var version = _names.Version;
        var alias = await _store.FindAliasAsync(name.LocalPart, name.Domain, cancellationToken);
        var account = await _store.FindAccountAsync(name.LocalPart, name.Domain, cancellationToken);
        if (alias is not null && account is not null && alias.Domain != account.Domain)
        {
            // The Unicode and ASCII forms of the name were added as separate domains. The requested form wins.
            var isAlias = DomainName.Fold(alias.DomainName) == name.Domain;
            (alias, account) = (isAlias ? alias : null, isAlias ? null : account);
        }

        var entry = alias is null && account is null ? NameEntry.Absent : new NameEntry(alias, account);
        _names.Set(name, entry, version);
        return entry;
    }

    private async ValueTask<DomainRecord?> FindDomainAsync(string domain, CancellationToken cancellationToken)
    {
        if (_domains.TryGet(domain, out var held))
        {
            return held;
        }

        var version = _domains.Version;
        var found = await _store.FindDomainAsync(domain, cancellationToken);
        _domains.Set(domain, found, version);
        return found;
    }

    private async ValueTask<ImmutableArray<DomainRecord>> FirstDomainsAsync(CancellationToken cancellationToken)
    {
        if (_first.TryGet(0, out var held))
        {
            return held;
        }

        var version = _first.Version;
        var found = await _store.ListDomainsAsync(null, 2, cancellationToken);
        _first.Set(0, found, version);
        return found;
    }

    private void Drop(string domain)
    {
        _first.Clear();
        if (domain.Length == 0)
        {
            _domains.Clear();
            _names.Clear();
            return;
        }

        var folded = DomainName.Fold(domain);
        var other = DomainName.OtherForm(folded) ?? folded;
        _domains.Remove(folded);
        _domains.Remove(other);
        _names.RemoveWhere(name => name.Domain == folded || name.Domain == other);
    }

    private sealed record NameEntry(AliasRecord? Alias, AccountRecord? Account)
    {
        public static readonly NameEntry Absent = new(null, null);

        public bool IsAbsent => Alias is null && Account is null;

        public MailboxId? ActiveMailbox => Account is { Suspended: false } ? Account.Id.Mailbox : null;

        /// <summary>
        /// The verdict for the account's mailbox, whether suspended or not. It is created once, so that resolving a
        /// known recipient allocates nothing.
        /// </summary>
        public RecipientVerdict? Mailbox { get; } =
            Account is null ? null : new RecipientVerdict.Local([Account.Id.Mailbox]);
    }
}
