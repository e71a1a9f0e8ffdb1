using MailCluster.Shared;

namespace MailCluster.Actors.Limits;

/// <summary>The sender whose messages a rate window counts (MessageRateSource).</summary>
public readonly record struct RateKey
{
    private RateKey(SourceKey? source, AccountId? user, TenantId? tenant) =>
        (Source, User, Tenant) = (source, user, tenant);

    /// <summary>Null unless messages of one address count together.</summary>
    public SourceKey? Source { get; }

    /// <summary>Null unless messages of one user count together.</summary>
    public AccountId? User { get; }

    /// <summary>Null unless messages of one customer count together.</summary>
    public TenantId? Tenant { get; }

    /// <summary>All messages of the binding count together.</summary>
    public static RateKey All => default;

    public static RateKey Of(SourceKey source) => new(source, null, null);

    public static RateKey Of(AccountId user) => new(null, user, null);

    public static RateKey Of(TenantId tenant) => new(null, null, tenant);
}
