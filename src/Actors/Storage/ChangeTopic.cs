using System.Globalization;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>
/// The names in a notice of change other than domains. Each makes the nodes read the host-wide summaries of settings
/// again, and wakes the jobs that depend on settings.
/// </summary>
internal static class ChangeTopic
{
    public const string Everything = "";

    /// <summary>A setting that no login and no address depends on, such as a webhook or a DKIM key.</summary>
    public const string Settings = "#settings";

    private const string TenantPrefix = "#tenant:";

    /// <summary>
    /// The lifetime in the caches that notices keep true. A node that may have missed a notice drops everything.
    /// </summary>
    public static readonly TimeSpan CacheLifetime = TimeSpan.FromDays(1);

    /// <summary>A setting that concerns the tenant's existing users and domains, such as its suspension.</summary>
    public static string Of(TenantId tenant) => FormattableString.Invariant($"{TenantPrefix}{tenant.Value}");

    public static bool IsTopic(string name) => name is [] or ['#', ..];

    /// <summary>False for the notices of settings, of Sieve scripts and of push subscriptions.</summary>
    public static bool ConcernsUsers(string name) =>
        name != Settings && !name.EndsWith(".sieve.invalid", StringComparison.Ordinal)
        && !name.EndsWith(".push.invalid", StringComparison.Ordinal);

    public static TenantId? TenantOf(string name) => name.StartsWith(TenantPrefix, StringComparison.Ordinal)
        && long.TryParse(name.AsSpan(TenantPrefix.Length), CultureInfo.InvariantCulture, out var id) ? new(id) : null;

    /// <summary>A topic of a later version counts as everything.</summary>
    public static string Parse(string topic) => topic == Settings || TenantOf(topic) is not null ? topic : Everything;
}
