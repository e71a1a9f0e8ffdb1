using Amazon.S3.Model;
using static System.FormattableString;

namespace MailCluster.Objects;

/// <summary>Judges a bucket's versioning and lifecycle rules.</summary>
/// <param name="Rules">Null if they cannot be read.</param>
internal sealed record BucketAdvice(bool IsVersioned, IReadOnlyList<LifecycleRule>? Rules)
{
    public const string IntelligentTiering = "INTELLIGENT_TIERING";

    /// <summary>A bucket can have a thousand rules.</summary>
    private const int WarningsMax = 10;

    private const string VersionRule =
        "a lifecycle rule for the whole bucket that expires noncurrent versions, such as "
        + "NoncurrentVersionExpiration with NoncurrentDays 1, and ExpiredObjectDeleteMarker. In Backblaze B2, choose "
        + "\"Keep only the last version of the file\".";

    /// <summary>The classes of Amazon S3 and Google Cloud Storage that need no restore before a read.</summary>
    private static readonly string[] InstantClasses =
    [
        "STANDARD", "STANDARD_IA", "ONEZONE_IA", "REDUCED_REDUNDANCY", "GLACIER_IR", IntelligentTiering, "NEARLINE",
        "COLDLINE",
    ];

    /// <summary>The id of the store that owns the bucket, or null if it is unknown.</summary>
    public string? Store { get; init; }

    /// <summary>Google's class ARCHIVE is read at once. Other providers give that name to an offline class.</summary>
    public bool IsGoogle { get; init; }

    /// <summary>True if the bucket has turned on an archive tier of S3 Intelligent-Tiering.</summary>
    public bool HasArchiveTier { get; init; }

    private IEnumerable<LifecycleRule> Enabled => (Rules ?? []).Where(IsEnabled);

    /// <summary>Returns the storage classes to which a rule moves current objects.</summary>
    public static IEnumerable<string> ClassesOf(LifecycleRule rule) =>
        (rule.Transitions ?? []).Select(static move => move.StorageClass?.Value).OfType<string>().Distinct();

    /// <summary>Returns all warnings as one text, or null if there is none.</summary>
    public string? Describe()
    {
        var ours = Enabled.Where(rule => RuleScope.Of(rule).CoversSome(Store));
        var found = ours.SelectMany(WarningsOf).Distinct().ToList();
        List<string> warnings = [.. found.Take(WarningsMax)];
        if (found.Count > WarningsMax)
        {
            warnings.Add(Invariant($"There are {found.Count - WarningsMax} more such warnings."));
        }

        if (Rules?.Any(IsUnknown) == true)
        {
            warnings.Add("A lifecycle rule of the bucket has no action of S3. Check that it deletes no object.");
        }

        if (IsVersioned && !Enabled.Any(ExpiresAllOldVersions))
        {
            var remedy = Rules is null ? "Its rules cannot be read. Make sure that it has" : "Add";
            warnings.Add(
                "The bucket has versioning, so a deletion frees no space, and each node adds a version of "
                + $"{ObjectStores.MarkerName} every minute. {remedy} {VersionRule}");
        }

        return warnings.Count == 0 ? null : string.Join(' ', warnings);
    }

    private static bool IsEnabled(LifecycleRule rule) =>
        string.Equals(rule.Status?.Value, "Enabled", StringComparison.OrdinalIgnoreCase);

    /// <summary>Google's own XML format has other elements, which the SDK skips.</summary>
    private static bool IsUnknown(LifecycleRule rule) => rule is
    {
        Expiration: null, Transitions: null or [], NoncurrentVersionExpiration: null,
        NoncurrentVersionTransitions: null or [], AbortIncompleteMultipartUpload: null,
    };

    private static bool ExpiresAllOldVersions(LifecycleRule rule) =>
        rule.NoncurrentVersionExpiration is not null && RuleScope.Of(rule).CoversAll;

    private static string NameOf(LifecycleRule rule) =>
        string.IsNullOrEmpty(rule.Id) ? "A lifecycle rule of the bucket" : $"The lifecycle rule \"{Plain(rule.Id)}\"";

    /// <summary>The server's text goes to terminals and logs.</summary>
    private static string Plain(string text) => string.Concat(text.Where(static c => !char.IsControl(c)).Take(100));

    private IEnumerable<string> WarningsOf(LifecycleRule rule)
    {
        if (rule.Expiration is { Days: > 0 } or { Date: not null })
        {
            yield return $"{NameOf(rule)} expires current objects, which destroys mail. Remove that rule.";
        }

        foreach (var storageClass in ClassesOf(rule))
        {
            if (ProblemOf(storageClass.ToUpperInvariant()) is { } problem)
            {
                yield return $"{NameOf(rule)} moves objects to the storage class {Plain(storageClass)}, {problem}";
            }
        }
    }

    /// <summary>MinIO and Ceph let the operator name a class. MinIO reads through a tier, and Ceph may not.</summary>
    private string? ProblemOf(string storageClass) => storageClass switch
    {
        "GLACIER" or "DEEP_ARCHIVE" => "in which mail cannot be read until it is restored. Remove that rule.",
        IntelligentTiering when HasArchiveTier =>
            "whose archive tiers are on. Mail in them cannot be read until it is restored. Turn those tiers off.",
        "ARCHIVE" when IsGoogle => null,
        _ when InstantClasses.Contains(storageClass) => null,
        _ => "which this program does not know. Remove that rule unless such objects can be read at once.",
    };
}
