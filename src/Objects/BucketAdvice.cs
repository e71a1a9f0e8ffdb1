using Amazon.S3;
using Amazon.S3.Model;

namespace MailCluster.Objects;

/// <summary>Judges a bucket's versioning and lifecycle rules.</summary>
internal static class BucketAdvice
{
    private const string Rule =
        "a lifecycle rule for the whole bucket that expires noncurrent versions, such as "
        + "NoncurrentVersionExpiration with NoncurrentDays 1, and ExpiredObjectDeleteMarker. In Backblaze B2, choose "
        + "\"Keep only the last version of the file\".";

    /// <param name="rules">Null if they cannot be read.</param>
    public static string? Of(bool isVersioned, IReadOnlyList<LifecycleRule>? rules)
    {
        var general = rules?.Where(static rule => rule.Status == LifecycleRuleStatus.Enabled && CoversAll(rule))
            .ToList() ?? [];
        if (general.Exists(static rule => rule.Expiration is { Days: > 0 } or { Date: not null }))
        {
            return "A lifecycle rule of the bucket expires current objects, which destroys mail. Remove that rule.";
        }

        return !isVersioned || general.Exists(static rule => rule.NoncurrentVersionExpiration is not null) ? null
            : "The bucket has versioning, so a deletion frees no space, and each node adds a version of "
                + $"{ObjectStores.MarkerName} every minute. "
                + (rules is null ? $"Its rules cannot be read. Make sure that it has {Rule}" : $"Add {Rule}");
    }

#pragma warning disable CS0618 // Servers still send the prefix in its older place, outside the filter.
    private static bool CoversAll(LifecycleRule rule) => string.IsNullOrEmpty(rule.Prefix)
        && rule.Filter?.LifecycleFilterPredicate is null or LifecyclePrefixPredicate { Prefix: null or "" };
#pragma warning restore CS0618
}
