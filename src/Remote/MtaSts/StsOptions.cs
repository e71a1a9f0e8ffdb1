using System.Collections.Immutable;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Remote.Policy;

/// <summary>Settings for fetching and caching MTA-STS policies (RFC 8461).</summary>
public sealed record StsOptions
{
    /// <summary>
    /// The time limit for a download, including the DNS lookup, 100 ms to 60 s (RFC 8461 §3.3 suggests a minute). The
    /// default is 10 s, because the first message to a domain waits for it.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The maximum policy size in bytes, 1,024 to 1,048,576. The default is 65,536 (RFC 8461 §3.3).</summary>
    public int OctetsMax { get; init; } = 65_536;

    /// <summary>
    /// The maximum time that a policy is cached, regardless of its max_age, 1 h to 1 year. The default is 31,557,600 s,
    /// the largest valid max_age (RFC 8461 §3.2).
    /// </summary>
    public TimeSpan LifetimeMax { get; init; } = TimeSpan.FromSeconds(StsPolicy.MaxAgeMax);

    /// <summary>
    /// The age at which a policy is fetched again even if its id is unchanged, 1 min to 30 days. The default is 1 day,
    /// so that the policy does not expire (RFC 8461 §10.2).
    /// </summary>
    public TimeSpan RenewAfter { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// The retry interval after a failed fetch, 1 s to 1 day. The default is 5 min (RFC 8461 §3.3), so that a failing
    /// host is not contacted for every message.
    /// </summary>
    public TimeSpan RetryAfter { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The maximum number of cached policies, 2 to 1,000,000. The least recently used are evicted first. The default is
    /// 10,000 (about 10 MB). The store has the same limit.
    /// </summary>
    public int PoliciesMax { get; init; } = 10_000;

    /// <summary>The HTTPS port of policy hosts, 1 to 65535. The default is 443; change it only for tests.</summary>
    public int Port { get; init; } = 443;

    /// <summary>CAs that are trusted in addition to the system's. Default: none.</summary>
    public ImmutableArray<X509Certificate2> Authorities { get; init; } = [];
}
