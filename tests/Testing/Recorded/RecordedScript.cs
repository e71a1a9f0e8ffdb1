namespace MailCluster.Testing.Recorded;

/// <summary>A folder of tests/Recorded: a script, each release's results, and the allowed differences.</summary>
public sealed class RecordedScript
{
    private readonly string _root;

    /// <param name="root">The root of the repository.</param>
    public RecordedScript(string root, string name)
    {
        _root = root;
        Folder = Path.Combine(root, "tests/Recorded", name);
        Calls = CallScript.Parse(File.ReadLines(Path.Combine(Folder, "script.txt")));
        Differences = AllowedDifference.Parse(File.ReadLines(Path.Combine(Folder, "differences.txt")));
    }

    /// <summary>The release that tests/Recorded/record.sh is recording, or null.</summary>
    public static Version? ReleaseToRecord =>
        Environment.GetEnvironmentVariable("MAILCLUSTER_RECORD_RELEASE") is { Length: > 0 } name
            ? Version.Parse(name)
            : null;

    public string Folder { get; }

    public IReadOnlyList<ScriptCall> Calls { get; }

    public IReadOnlyList<AllowedDifference> Differences { get; }

    public IEnumerable<string> Parts => Calls.Select(call => call.Part).Distinct();

    public IEnumerable<Version> Releases => Directory.GetFiles(Path.Combine(Folder, "results"), "*.txt")
        .Select(file => Version.Parse(Path.GetFileNameWithoutExtension(file))).Order();

    public List<ScriptCall> CallsOf(string part) => [.. Calls.Where(call => call.Part == part)];

    public List<ScriptCall> CallsOf(string part, Version release) =>
        [.. CallsOf(part).Where(call => call.IsKnownTo(release))];

    public List<CallResult> ResultsOf(string part, Version release) =>
        ResultFile.Read(FileOf(release)).GetValueOrDefault(part, []);

    /// <summary>Whether the release's results are for exactly the calls that the part has now.</summary>
    public bool IsRecorded(string part, Version release)
    {
        var recorded = ResultsOf(part, release).Select(result => result.Call);
        return CallsOf(part, release).Select(call => call.Name).SequenceEqual(recorded);
    }

    public void Save(string part, Version release, List<CallResult> results)
    {
        var parts = ResultFile.Read(FileOf(release));
        parts[part] = results;
        var lines = Parts.Where(parts.ContainsKey).SelectMany(name => ResultFile.Format(name, parts[name]));
        var header = $"# The results of {release}, written by tests/Recorded/record.sh. Do not edit them.";
        File.WriteAllLines(FileOf(release), lines.Prepend(header));
    }

    /// <summary>Compares the results of a part with those of all releases. Returns the problems, or "".</summary>
    public string Compare(string part, List<CallResult> actual) => string.Join(
        "\n\n",
        from release in Releases
        from problem in Compare(part, release, actual)
        select $"Compared with {release}:\n{problem}");

    public IEnumerable<string> Compare(string part, Version release, List<CallResult> actual)
    {
        if (!IsRecorded(part, release))
        {
            return [$"The calls of this part have changed. Run: tests/Recorded/record.sh {release}"];
        }

        var allowed = Differences.Where(one => one.Release == release && one.Part == part).ToLookup(one => one.Call);
        return ResultsOf(part, release).Zip(actual)
            .SelectMany(pair => ResultComparison.FindProblems(pair.First, pair.Second, allowed[pair.First.Call]));
    }

    /// <summary>Returns the allowed differences that no comparison uses, or that the changelog does not name.</summary>
    public IEnumerable<string> FindUnjustifiedDifferences()
    {
        var changelog = File.ReadAllLines(Path.Combine(_root, "CHANGELOG.md"));
        foreach (var difference in Differences)
        {
            if (!ResultsOf(difference.Part, difference.Release).Exists(result => result.Call == difference.Call))
            {
                yield return $"{difference.Release} has no result in \"{difference.Part}\" for: {difference.Call}";
            }

            if (difference.FindChangelogProblem(changelog) is { } problem)
            {
                yield return problem;
            }
        }
    }

    private string FileOf(Version release) => Path.Combine(Folder, "results", $"{release}.txt");
}
