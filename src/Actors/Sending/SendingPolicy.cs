using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Sending;

/// <summary>
/// Caches the stored settings of outgoing mail. They are read at their first use, and again at the first use after any
/// node has changed them.
/// </summary>
internal sealed class SendingPolicy : IDisposable
{
    private const int EntriesMax = 20_000;

    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);

    private readonly ISendingStore _store;
    private readonly AccountDirectory _directory;
    private readonly BoundedCache<TenantId, SendingRules> _tenants;
    private readonly BoundedCache<AccountId, Dictionary<string, string>> _users;
    private readonly BoundedCache<AccountId, ImmutableArray<SendAsGrant>> _grants;
    private Lazy<Task<SendingRules?>> _reading;
    private volatile SendingRules _last;

    public SendingPolicy(
        ISendingStore store, AccountDirectory directory, OutboundOptions options, SendingMetrics metrics,
        TimeProvider time)
    {
        (_store, _directory, Metrics) = (store, directory, metrics);
        _tenants = new(EntriesMax, Lifetime, time);
        (_users, _grants) = (new(EntriesMax, Lifetime, time), new(EntriesMax, Lifetime, time));
        Configured = ConfiguredBy(options);
        _last = new SendingRules { Configured = Configured };
        _reading = new(ReadAsync);
        store.Changed += Drop;
    }

    public SendingMetrics Metrics { get; }

    /// <summary>The values from the configuration file, by the name of the setting.</summary>
    public IReadOnlyDictionary<string, string> Configured { get; private set; }

    /// <summary>The host's rules as last read, for callers that cannot wait. Stale ones start a read.</summary>
    public SendingRules Current => Fresh ?? _last;

    /// <summary>Like <see cref="Current"/>, but null while the rules are being read.</summary>
    public SendingRules? Fresh =>
        Read() is { IsCompletedSuccessfully: true } read && read.GetAwaiter().GetResult() is { } rules
            ? _last = rules : null;

    /// <summary>Take them before <see cref="Fresh"/>, and before a read whose results go to Fill.</summary>
    public (long Tenants, long Users) Versions => (_tenants.Version, _users.Version);

    public void Fill(TenantId tenant, SendingRules rules, long version) => _tenants.Set(tenant, rules, version);

    public void Fill(AccountId user, Dictionary<string, string> values, long version) =>
        _users.Set(user, values, version);

    /// <summary>Returns the rules that hold for a tenant, or for tenant 0 those of the host.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<SendingRules> GetAsync(TenantId tenant)
    {
        if (!_tenants.TryGet(tenant, out var rules))
        {
            var version = _tenants.Version;
            _last = rules = await Read() ?? throw new StoreUnavailableException("The sending settings cannot be read.");
            _tenants.Set(tenant, rules = await _store.WithTenantAsync(rules, tenant, CancellationToken.None), version);
        }

        return rules;
    }

    /// <summary>Returns a user's own limits, or null if no user has any.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<IReadOnlyDictionary<string, string>?> OfUserAsync(SendingRules rules, AccountId user)
    {
        if (!rules.HasUserValues)
        {
            return null;
        }

        if (!_users.TryGet(user, out var values))
        {
            var version = _users.Version;
            _users.Set(user, values = await _store.ReadUserAsync(user, CancellationToken.None), version);
        }

        return values;
    }

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> HidesClientAsync(TenantId tenant) =>
        (await GetAsync(tenant)).Of(SendingSetting.HideClientAddress, tenant).IsOn;

    /// <summary>
    /// Returns whether the user has a grant for the address. The owner of the domain is checked each time, because the
    /// domain or the user may have moved to another tenant since the grant was made.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> IsGrantedAsync(SmtpPath from, SaslIdentity user, CancellationToken cancellationToken)
    {
        if (from.Domain is null)
        {
            return false;
        }

        if (!_grants.TryGet(user.Account, out var grants))
        {
            var version = _grants.Version;
            _grants.Set(user.Account, grants = await _store.ListGrantsAsync(user.Account, cancellationToken), version);
        }

        var (exact, all) =
            (DomainName.FoldAddress($"{from.LocalPart}@{from.Domain}"), DomainName.FoldAddress($"*@{from.Domain}"));
        List<SendAsGrant> matching = [.. grants.Where(grant => grant.Address == exact || grant.Address == all)];
        return matching.Count > 0 && (await _directory.FindTenantAsync(from.Domain, cancellationToken) is { } owner
            ? owner == user.Tenant : matching.Exists(static grant => grant.IsExternal));
    }

    /// <summary>Sets the source pool, the ARC domain and the connection limit of a transfer.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<Transfer> ApplyAsync(Transfer transfer, CancellationToken cancellationToken)
    {
        if (transfer.IsRelayed)
        {
            // This is incoming mail for a relay host, which knows this server by its default address.
            return transfer;
        }

        var rules = await GetAsync(transfer.Queue.Tenant);
        var (tenant, isForwarded) = (transfer.Queue.Tenant, transfer.IsForwardPool);
        var domain = !isForwarded && rules.Pools.Count == 0 ? ""
            : DomainOf(transfer.ForwardedBy ?? (transfer.Sender.Length > 0 ? transfer.Sender : transfer.SubmittedBy));
        if (tenant == default && !isForwarded && domain.Length > 0)
        {
            // Mail from a host in RelayFrom is queued under no tenant.
            tenant = await _directory.FindTenantAsync(domain, cancellationToken) ?? default;
            rules = await GetAsync(tenant);
        }

        // Nobody has asked for the mail to an SRS address to be forwarded, so nobody vouches for it.
        var isSealed = isForwarded && tenant != default && transfer.Signature != SignatureKind.None
            && rules.Of(SendingSetting.ArcSealing, tenant).IsOn;
        return transfer with
        {
            Pool = rules.Pools.Count == 0 ? null : rules.PoolOf(tenant, domain, isForwarded),
            ArcDomain = isSealed ? rules.Of(SendingSetting.ArcDomain, default).Name ?? domain : null,
            ConnectionsMax = rules.OfDestination(SendingSetting.DestinationConnections, transfer.Queue.Domain),
        };
    }

    public void Reload(OutboundOptions options)
    {
        Configured = ConfiguredBy(options);
        Drop("");
    }

    public void Dispose() => _store.Changed -= Drop;

    private static string DomainOf(string? address) =>
        string.IsNullOrEmpty(address) ? "" : DomainName.ToAscii(address[(address.LastIndexOf('@') + 1)..]);

    private static Dictionary<string, string> ConfiguredBy(OutboundOptions options) => new()
    {
        [SendingSetting.UserPerHour.Name] = SendingSetting.TextOf(options.RecipientsPerUserAndHour),
        [SendingSetting.UserPerDay.Name] = SendingSetting.TextOf(options.RecipientsPerUserAndDay),

        // These budgets are far above the mail that a person gets, and stop only floods and loops.
        [SendingSetting.ForwardPerHour.Name] = SendingSetting.TextOf(5000),
        [SendingSetting.ForwardPerDay.Name] = SendingSetting.TextOf(20_000),
        [SendingSetting.AliasPerHour.Name] = SendingSetting.TextOf(20_000),
        [SendingSetting.AliasPerDay.Name] = SendingSetting.TextOf(200_000),
        [SendingSetting.TenantPerMinute.Name] = SendingSetting.TextOf(options.MessagesPerTenantAndMinute),
        [SendingSetting.DestinationPerMinute.Name] = SendingSetting.TextOf(options.MessagesPerDomainAndMinute),
        [SendingSetting.DestinationConnections.Name] = SendingSetting.TextOf(options.TransfersPerDomain),
        [SendingSetting.HideClientAddress.Name] = options.HidesClientAddress ? SendingSetting.On : SendingSetting.Off,
        [SendingSetting.ArcSealing.Name] = options.SealsForwardedMail ? SendingSetting.On : SendingSetting.Off,
    };

    /// <summary>Returns the running or finished read. After one has failed, the next call starts another.</summary>
    private Task<SendingRules?> Read()
    {
        var reading = Volatile.Read(ref _reading);
        if (reading is { IsValueCreated: true, Value: { IsCompleted: true } done }
            && (!done.IsCompletedSuccessfully || done.GetAwaiter().GetResult() is null))
        {
            _ = Interlocked.CompareExchange(ref _reading, new(ReadAsync), reading);
        }

        return Volatile.Read(ref _reading).Value;
    }

    private async Task<SendingRules?> ReadAsync()
    {
        try
        {
            return await _store.ReadRulesAsync(CancellationToken.None) with { Configured = Configured };
        }
        catch (StoreUnavailableException)
        {
            return null;
        }
    }

    private void Drop(string domain)
    {
        if (domain.Length == 0)
        {
            Volatile.Write(ref _reading, new(ReadAsync));
            _users.Clear();
            _grants.Clear();
        }

        // A domain that is renamed, moved or removed may have had a pool.
        if (domain.Length == 0 || _last.Pools.Count > 0)
        {
            _tenants.Clear();
        }
    }
}
