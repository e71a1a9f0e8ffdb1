using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Actors.Accounts;

/// <summary>Limits for the directory caches and for password checking.</summary>
public sealed record AccountOptions
{
    /// <summary>
    /// The number of cached local addresses, including nonexistent ones. The default of 100,000 (about 30 MB) covers
    /// the active users of a large node.
    /// </summary>
    public int NameCacheEntries { get; init; } = 100_000;

    /// <summary>The number of cached domains, including those not hosted here. The default is 10,000.</summary>
    public int DomainCacheEntries { get; init; } = 10_000;

    /// <summary>
    /// How long a lookup is cached. The default is 60 s, so a change takes effect by then even if its notification was
    /// lost.
    /// </summary>
    public TimeSpan NameLifetime { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// The maximum nesting depth of aliases. The default is 10. Deeper nesting is a configuration error (451).
    /// </summary>
    public int AliasDepthMax { get; init; } = 10;

    /// <summary>
    /// The maximum number of addresses that one recipient may expand to. The default is 1000, as in Postfix. A larger
    /// expansion is refused with 451.
    /// </summary>
    public int AliasTargetsMax { get; init; } = 1000;

    /// <summary>
    /// Whether aliases forward mail to remote addresses. If false (the default), remote targets are skipped.
    /// </summary>
    public bool ForwardsElsewhere { get; init; }

    /// <summary>
    /// The number of cached successful logins. The default is 1,000,000, at about 100 bytes for each that is in use. A
    /// polling client then needs the slow password hash only once, and a fast hash after that.
    /// </summary>
    public int PasswordCacheEntries { get; init; } = 1_000_000;

    /// <summary>
    /// How long a successful login stays cached after its last use. The default of a week covers a client that is off
    /// for a weekend, or seldom reaches this node. Zero disables the cache.
    /// </summary>
    public TimeSpan PasswordLifetime { get; init; } = TimeSpan.FromDays(7);

    /// <summary>
    /// The number of passwords hashed concurrently, each on a dedicated thread. The default is the number of CPU cores.
    /// </summary>
    public int DerivationsMax { get; init; } = Environment.ProcessorCount;

    /// <summary>
    /// The maximum number of passwords waiting to be hashed. Further logins fail temporarily. The default of 4096 is
    /// at most 20 seconds of work for one core, and holds the clients that reconnect after another node has failed.
    /// </summary>
    public int DerivationQueueMax { get; init; } = 4096;

    /// <summary>
    /// The PBKDF2 iteration count for new passwords and decoy credentials. The default of 4096 is the minimum in RFC
    /// 7677 §4.
    /// </summary>
    public int Iterations { get; init; } = 4096;

    /// <summary>The limit of one tenant in <see cref="Shared.Sending.AccountMailLimits"/>.</summary>
    internal int LinkMailsPerDayMax { get; init; } = 500;

    /// <summary>The count for administrators, who never use SCRAM. OWASP asks for 600,000.</summary>
    internal int AdministratorIterations { get; init; } = 600_000;

    /// <summary>
    /// Maps Windows logon names such as "CORP\alice" to addresses. By default, a realm maps to the domain of the same
    /// name.
    /// </summary>
    public RealmMap Realms { get; init; } = RealmMap.Same;

    /// <summary>
    /// The secret from which decoy credentials for nonexistent users are derived. It must be the same on all nodes of a
    /// cluster. If empty (the default), each process generates a random one.
    /// </summary>
    public ImmutableArray<byte> DecoySecret { get; init; } = [];
}
