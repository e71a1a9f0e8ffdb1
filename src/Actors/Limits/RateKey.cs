using MailCluster.Shared;

namespace MailCluster.Actors.Limits;

/// <summary>The sender whose messages a rate window counts (MessageRateSource).</summary>
public readonly record struct RateKey
{
    private RateKey(SourceKey? source, AccountId? user, TenantId? tenant) =>
        (Source, User, Tenant) = (source, user, tenant);

    /// <summary>The client address, if the rate is per address; otherwise null.</summary>
    public SourceKey? Source { get; }

    /// <summary>The user, if the rate is per user; otherwise null.</summary>
    public AccountId? User { get; }

    /// <summary>The tenant, if the rate is per tenant; otherwise null.</summary>
    public TenantId? Tenant { get; }

    /// <summary>The key for one rate shared by all messages on the listener.</summary>
    public static RateKey All => default;

    public static RateKey Of(SourceKey source) => new(source, null, null);

    public static RateKey Of(AccountId user) => new(null, user, null);

    public static RateKey Of(TenantId tenant) => new(null, null, tenant);
}
