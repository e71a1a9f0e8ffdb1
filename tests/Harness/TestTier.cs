using Xunit.v3;
using Traits = System.Collections.Generic.IReadOnlyDictionary<
    string, System.Collections.Generic.IReadOnlyCollection<string>>;

namespace MailCluster.Harness;

/// <summary>
/// Selects the tests of the tier in MAILCLUSTER_TIER: quick, full or drill. The trait "Tier" moves a class or a method
/// to "full" or "drill", and a row of a theory to "drill". The full tier includes the quick one.
/// </summary>
public static class TestTier
{
    private const string Trait = "Tier";
    private const string Drill = "drill";

    /// <summary>Null under "dotnet test" and in an editor.</summary>
    private static readonly string? Name = Environment.GetEnvironmentVariable("MAILCLUSTER_TIER");

    public static bool IsQuick => Name is null or "quick";

    /// <summary>Without a named tier, a request for only slow tests runs them, as an editor's user expects.</summary>
    internal static IEnumerable<IXunitTestCase> Select(IReadOnlyCollection<IXunitTestCase> requested) => Name switch
    {
        null when !requested.Any(IsInQuickTier) => requested,
        null or "quick" => requested.Where(IsInQuickTier),
        "full" => requested.Where(static test => !IsDrill(test.Traits)),
        Drill => requested.Where(static test => IsDrill(test.Traits) || HasDrillRow(test)),
        _ => throw new InvalidOperationException($"MAILCLUSTER_TIER must be quick, full or drill, not {Name}."),
    };

    /// <summary>The rows of a theory are known only when it runs.</summary>
    internal static bool IncludesRow(IXunitTest row) =>
        IsDrill(row.TestCase.Traits) || IsDrill(row.Traits) == (Name == Drill);

    private static bool IsInQuickTier(IXunitTestCase test) => !test.Traits.ContainsKey(Trait)
        && AreQuick(test.Traits.GetValueOrDefault("Group", []))
        && !test.TestClassSimpleName.StartsWith("Postgres", StringComparison.Ordinal);

    /// <summary>A method can add "quick" to the group of its class, or "crashes" to a quick class.</summary>
    private static bool AreQuick(IReadOnlyCollection<string> groups) =>
        groups.Count == 0 || (groups.Contains("quick") && !groups.Contains("crashes"));

    private static bool IsDrill(Traits traits) => traits.GetValueOrDefault(Trait, []).Contains(Drill);

    private static bool HasDrillRow(IXunitTestCase test) =>
        test.TestMethod.DataAttributes.Any(static row => row.Traits is [Trait, Drill]);
}
