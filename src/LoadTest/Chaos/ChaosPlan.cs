using System.Collections.Immutable;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Chaos;

public enum ChaosKind
{
    /// <summary>SIGKILL, then the restart command.</summary>
    Kill,

    /// <summary>SIGSTOP, then SIGCONT.</summary>
    Pause,

    /// <summary>Disconnects a node from the other nodes.</summary>
    Partition,
}

/// <param name="At">The time since the start of the run.</param>
/// <param name="For">How long a pause or partition lasts.</param>
public readonly record struct ChaosEvent(ChaosKind Kind, TimeSpan At, TimeSpan For);

/// <summary>The faults to inject and their times, parsed from text such as "kill=20s,pause=30s/5s".</summary>
public sealed record ChaosPlan(ImmutableArray<ChaosEvent> Events)
{
    private static readonly TimeSpan PauseOtherwise = TimeSpan.FromSeconds(5);

    public static ChaosPlan Parse(string text)
    {
        var events = ImmutableArray.CreateBuilder<ChaosEvent>();
        foreach (var part in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            var words = part.Split('=');
            var times = words.Length == 2 ? words[1].Split('/') : [];
            var length = PauseOtherwise;
            if (words.Length != 2 || !Enum.TryParse<ChaosKind>(words[0], ignoreCase: true, out var kind)
                || int.TryParse(words[0], out _) || times.Length is < 1 or > 2
                || !DurationText.TryParse(times[0], out var at)
                || (times.Length == 2 && !DurationText.TryParse(times[1], out length)))
            {
                throw new LoadFaultException(
                    $"--chaos: \"{part}\" is not a valid event. Examples: kill=20s, pause=30s, pause=30s/5s (pause at 30 s for 5 s).");
            }

            events.Add(new ChaosEvent(kind, at, length));
        }

        return new ChaosPlan([.. events.OrderBy(one => one.At)]);
    }

    /// <param name="readyFiles">The ready files of the nodes that faults may be injected into.</param>
    /// <param name="duration">The length of the run.</param>
    /// <param name="canPartition">True if a partition command was given.</param>
    public void Check(IReadOnlyCollection<string> readyFiles, TimeSpan duration, bool canPartition)
    {
        var faults = new List<string>();
        if (!Events.IsEmpty && readyFiles.Count == 0)
        {
            faults.Add(
                "--chaos needs the process ids of the nodes. Use --ready-file to name the file that \"mailcluster serve --ready-file\" wrote.");
        }

        if (Events.Any(one => one.Kind == ChaosKind.Partition) && (readyFiles.Count < 2 || !canPartition))
        {
            faults.Add(
                "--chaos partition needs a cluster and --partition-command. That command disconnects or reconnects a node; its arguments are the node's ready file and \"cut\" or \"heal\".");
        }

        faults.AddRange(Events.Where(one => one.At + one.For > duration && one.Kind != ChaosKind.Kill)
            .Concat(Events.Where(one => one.Kind == ChaosKind.Kill && one.At >= duration))
            .Select(one => $"--chaos: {one.Kind.ToString().ToLowerInvariant()} at {DurationText.Say(one.At)} does not end within the run of {DurationText.Say(duration)}."));
        if (faults.Count > 0)
        {
            throw new LoadFaultException([.. faults]);
        }
    }
}
