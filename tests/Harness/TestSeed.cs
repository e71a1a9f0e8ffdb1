using System.Globalization;

namespace MailCluster.Harness;

/// <summary>
/// The seeds of random tests. They are fixed, unless <c>./test.sh --new-seeds</c> has put a number into
/// MAILCLUSTER_SEED_OFFSET, which is added to all of them. MAILCLUSTER_SEED repeats a single seed.
/// </summary>
public static class TestSeed
{
    private static readonly int? Given = Number("MAILCLUSTER_SEED");
    private static readonly int Offset = Number("MAILCLUSTER_SEED_OFFSET") ?? 0;

    /// <summary>True if only one seed is played. A test cannot expect its rare events then.</summary>
    public static bool IsSingle => Given is not null;

    public static int Get(int usual = 1) => Given ?? (usual + Offset);

    public static IEnumerable<int> Range(int count, int first = 1) =>
        Enumerable.Range(Get(first), IsSingle ? 1 : count);

    private static int? Number(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
        ? int.Parse(text, CultureInfo.InvariantCulture)
        : null;
}
