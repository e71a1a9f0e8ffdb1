using System.Collections.Immutable;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Remote.Policy;

/// <summary>How policies of MTA-STS are fetched and kept (RFC 8461).</summary>
public sealed record StsOptions
{
    /// <summary>
    /// From the lookup of the policy's host to its last octet. 100 ms to 60 s (RFC 8461 §3.3 has a minute). Default
    /// 10 s: the first message for a domain waits for it.
    /// </summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Octets of a policy. 1,024 to 1,048,576. Default 65,536, as in RFC 8461 §3.3.</summary>
    public int OctetsMax { get; init; } = 65_536;

    /// <summary>
    /// The longest time that a policy is kept, whatever its max_age says. 1 h to 1 year. Default 31,557,600 s, the
    /// most that max_age can be (RFC 8461 §3.2).
    /// </summary>
    public TimeSpan LifetimeMax { get; init; } = TimeSpan.FromSeconds(StsPolicy.MaxAgeMax);

    /// <summary>
    /// Age at which a policy is fetched again although its id is the same. 1 min to 30 days. Default 1 day, so that it
    /// does not run out (RFC 8461 §10.2).
    /// </summary>
    public TimeSpan RenewAfter { get; init; } = TimeSpan.FromDays(1);

    /// <summary>
    /// Pause after a fetch that failed. 1 s to 1 day. Default 5 min (RFC 8461 §3.3): a host in trouble is not asked
    /// with every message.
    /// </summary>
    public TimeSpan RetryAfter { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Domains whose policies are kept; at the bound those go that were not used for the longest time. 2 to 1,000,000.
    /// Default 10,000, about 10 MB. The store keeps as many.
    /// </summary>
    public int PoliciesMax { get; init; } = 10_000;

    /// <summary>Port of policy hosts. 1 to 65535. Default 443; another one for tests only.</summary>
    public int Port { get; init; } = 443;

    /// <summary>CAs that are trusted in addition to the system's. Default: none.</summary>
    public ImmutableArray<X509Certificate2> Authorities { get; init; } = [];
}
