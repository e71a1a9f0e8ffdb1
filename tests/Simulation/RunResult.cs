using System.Collections.Immutable;

namespace MailCluster.Simulation;

/// <param name="Failure">The failure, or null if all invariants held.</param>
/// <param name="Trace">A hash that is the same for identical runs.</param>
/// <param name="Counts">Event counts by name.</param>
internal sealed record RunResult(
    ulong Seed, Exception? Failure, ulong Trace, Plan Plan, ImmutableSortedDictionary<string, long> Counts)
{
    /// <summary>The command that repeats the run.</summary>
    public string Command { get; init; } = $"./test.sh --seed {Seed}  or  MailCluster.Simulation --seed {Seed} --trace";

    /// <summary>The invariant that was violated, or null if the run passed or failed for another reason.</summary>
    public string? Invariant => (Failure as InvariantBrokenException)?.Invariant;

    /// <summary>The result for a seed that was skipped because its outcome is no longer needed.</summary>
    public static RunResult None(ulong seed) =>
        new(seed, null, 0, Plan.Draw(new Chance(seed)), ImmutableSortedDictionary<string, long>.Empty);

    public override string ToString()
    {
        var text = Failure switch
        {
            null => "held",
            InvariantBrokenException broken => $"BROKEN {broken.Message}",
            var other => $"FAILED {other}",
        };
        return $"seed {Seed}, trace {Trace:x16}: {text}\n  {Plan}\n"
            + $"  {string.Join(", ", Counts.Select(count => $"{count.Value} {count.Key}"))}\n"
            + $"  again: {Command}";
    }
}
