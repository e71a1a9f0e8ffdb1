using MailCluster.Actors.Accounts;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Sending;

/// <summary>
/// Gives the settings of outgoing mail, from the host's cached rules and the profiles of tenants, domains and users.
/// </summary>
internal sealed class SendingPolicy
{
    private const int BytesPerRule = 400;

    private readonly AccountDirectory _directory;
    private readonly MailProfiles _profiles;
    private readonly SendAsGrants _grants;
    private readonly ProfileTable<TenantId, SendingRules> _ofHost;
    private volatile SendingRules _last;

    public SendingPolicy(
        ISendingStore store, AccountDirectory directory, MailProfiles profiles, OutboundOptions options,
        SendingMetrics metrics)
    {
        _directory = directory;
        _profiles = profiles;
        _grants = new(store, profiles);
        Metrics = metrics;
        Configured = ConfiguredBy(options);
        _last = new SendingRules { Configured = Configured };
        _ofHost = new(profiles.Cache, "sending rules")
        {
            Read = async (_, cancel) => await store.ReadRulesAsync(cancel) with { Configured = Configured },
            DependsOn = static (_, rules) => DependenciesOf(rules),
            SizeOf = static (_, rules) => new(BytesPerRule * (rules.Pools.Count + rules.Destinations.Count)),
        };
    }

    public SendingMetrics Metrics { get; }

    /// <summary>The values from the configuration file, by the name of the setting.</summary>
    public IReadOnlyDictionary<string, string> Configured { get; private set; }

    /// <summary>The reads that <see cref="Fresh"/> has started.</summary>
    public PendingWork Pending { get; } = new();

    /// <summary>The host's rules as last read, for callers that cannot wait. Stale ones start a read.</summary>
    public SendingRules Current => Fresh ?? _last;

    /// <summary>Like <see cref="Current"/>, but null while the rules are being read.</summary>
    public SendingRules? Fresh
    {
        get
        {
            if (!_ofHost.TryGet(default, out _))
            {
                Pending.Add(RefreshAsync());
            }

            return _ofHost.TryGet(default, out var rules) ? rules : null;
        }
    }

    /// <summary>Returns the rules for a tenant without those of its domains, or for tenant 0 the host's.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<SendingRules> GetAsync(TenantId tenant)
    {
        var rules = await _ofHost.GetSharedAsync(default, CancellationToken.None);
        _last = rules;
        if (tenant == default || await _profiles.GetAsync(tenant) is not { Sending: { } values })
        {
            return rules;
        }

        return rules with { Tenants = new(rules.Tenants) { [tenant] = SettingLines.Parse(values) } };
    }

    /// <summary>Returns the rules for a domain and its tenant.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<SendingRules> OfDomainAsync(DomainRecord domain)
    {
        var rules = await GetAsync(domain.Tenant);
        return await WithDomainAsync(rules, domain.Name);
    }

    /// <summary>Returns a user's own limits, or null if there are none.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<IReadOnlyDictionary<string, string>?> OfUserAsync(AccountId user)
    {
        var profile = await _profiles.FindAsync(user.Mailbox);
        return profile?.Terms.Sending is { } values ? SettingLines.Parse(values) : null;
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

        var grants = await _grants.ListAsync(user.Account, cancellationToken);
        var exact = DomainName.FoldAddress($"{from.LocalPart}@{from.Domain}");
        var wildcard = DomainName.FoldAddress($"*@{from.Domain}");
        List<SendAsGrant> matching = [.. grants.Where(grant => grant.Address == exact || grant.Address == wildcard)];
        if (matching.Count == 0)
        {
            return false;
        }

        if (await _directory.FindTenantAsync(from.Domain, cancellationToken) is { } owner)
        {
            return owner == user.Tenant;
        }

        return matching.Exists(static grant => grant.IsExternal);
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

        var tenant = transfer.Queue.Tenant;
        var rules = await GetAsync(tenant);
        var isForwarded = transfer.IsForwardPool;

        // The sending domain is needed only for a seal or to choose a pool.
        var needsDomain = isForwarded || rules.Pools.Count > 0;
        var domain = needsDomain ? SendingDomainOf(transfer) : "";
        if (tenant == default && !isForwarded && domain.Length > 0)
        {
            // Mail from a host in RelayFrom is queued under no tenant.
            tenant = await _directory.FindTenantAsync(domain, cancellationToken) ?? default;
            rules = await GetAsync(tenant);
        }

        if (rules.Pools.Count > 0 && domain.Length > 0)
        {
            rules = await WithDomainAsync(rules, domain);
        }

        // Mail to an SRS address has no tenant or no signature. Nobody has asked to forward it, so it is not sealed.
        var isSealed = isForwarded
            && tenant != default
            && transfer.Signature != SignatureKind.None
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
        _profiles.Cache.Apply([new(NoticeKind.Host, 0, "", Topics.Mail)]);
    }

    /// <summary>Returns the domain of the forwarding alias, or else of the sender or the user, if any.</summary>
    private static string SendingDomainOf(Transfer transfer)
    {
        var sender = transfer.Sender.Length > 0 ? transfer.Sender : transfer.SubmittedBy;
        var address = transfer.ForwardedBy ?? sender;
        return string.IsNullOrEmpty(address) ? "" : DomainName.ToAscii(address[(address.LastIndexOf('@') + 1)..]);
    }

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

    /// <summary>If the host has pools, its rules list the tenants that use one.</summary>
    private static Dependency[] DependenciesOf(SendingRules rules)
    {
        var host = Dependency.Any(NoticeKind.Host, Topics.Mail);
        if (rules.Pools.Count == 0)
        {
            return [host];
        }

        return
        [
            host, Dependency.Any(NoticeKind.Plan),
            Dependency.Any(NoticeKind.Tenant, Topics.Mail), Dependency.Any(NoticeKind.Tenant, Topics.Limits),
            Dependency.Any(NoticeKind.Domain, Topics.Mail), Dependency.Any(NoticeKind.Domain, Topics.Limits),
        ];
    }

    private async ValueTask<SendingRules> WithDomainAsync(SendingRules rules, string domain) =>
        rules.With(await _directory.FindHostedAsync(domain, CancellationToken.None));

    private async Task RefreshAsync()
    {
        try
        {
            _ = await GetAsync(default);
        }
        catch (StoreUnavailableException)
        {
            // The next use starts another read.
        }
    }
}
