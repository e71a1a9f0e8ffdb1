using System.CommandLine;
using MailCluster.Frontend.Commands;
using MailCluster.Integration.Support;
using MailCluster.Testing.Recorded;
using Xunit;
using Terminal = MailCluster.Admin.Commands.Terminal;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>Checks that tests/Recorded/calls has a successful call of each command, or a reason why not.</summary>
[Trait("Group", "upgrades")]
public sealed class RecordedCommandTests
{
    private static RecordedScript Script => CallPlayer.Script;

    private static List<string> Exemptions =>
        [.. File.ReadLines(Path.Combine(Script.Folder, "exemptions.txt")).Where(line => line is not ([] or ['#', ..]))];

    [Fact]
    public void Every_command_has_a_successful_call_or_an_exemption()
    {
        // RecordedCallTests requires the success of the calls that no release has recorded yet.
        Version newest = Script.Releases.Last();
        IEnumerable<string> unrecorded = Script.Calls.Where(call => !call.IsKnownTo(newest)).Select(call => call.Text);
        List<string> calls = [.. SuccessfulCalls(newest), .. unrecorded];

        AssertNone(FindProblems(Commands(), calls, Exemptions));
    }

    [Fact]
    public void Every_command_has_succeeded_in_each_release_that_has_it() => AssertNone(
        from release in Script.Releases
        let calls = SuccessfulCalls(release)
        from command in Commands().Intersect(ReleasedCommands(release)).Except(Exemptions.Select(CommandOf))
        where !IsCalled(command, calls)
        select $"{release} has no successful call of \"{command}\".");

    [Theory]
    [InlineData("host: user remove ann", 0, null, null)]
    [InlineData("sh: mailcluster user remove ann", 0, null, null)]
    [InlineData("host: user remove ann", 1, "user remove | It needs a cluster.", null)]
    [InlineData("host: user remove ann", 1, null, "has no successful call")]
    [InlineData("host: user removed firm.test", 0, null, "has no successful call")]
    [InlineData("host: user remove ann", 0, "user remove | It needs a cluster.", "no longer applies")]
    [InlineData("host: user remove ann", 0, "user erase | It needs a cluster.", "no longer applies")]
    [InlineData("host: user remove ann", 1, "user remove", "has no reason")]
    public void A_refusal_or_a_stale_exemption_is_a_problem(string call, int status, string? exemption, string? problem)
    {
        List<string> calls = [.. Successful([new(call, status, [])])];
        List<string> exemptions = exemption is null ? [] : [exemption];

        string? found = FindProblems(["user remove"], calls, exemptions).SingleOrDefault();

        Assert.Equal(problem is null, found is null);
        Assert.Contains(problem ?? "", found ?? "", StringComparison.Ordinal);
    }

    private static void AssertNone(IEnumerable<string> problems)
    {
        string text = string.Join('\n', problems);
        Assert.True(text.Length == 0, text);
    }

    private static IEnumerable<string> FindProblems(List<string> commands, List<string> calls, List<string> exemptions)
    {
        List<string> uncalled = commands.FindAll(command => !IsCalled(command, calls));
        foreach (string command in uncalled.Except(exemptions.Select(CommandOf)))
        {
            yield return $"\"{command}\" has no successful call. Add one to script.txt, or a line to exemptions.txt.";
        }

        foreach (string exemption in exemptions)
        {
            if (!uncalled.Contains(CommandOf(exemption)))
            {
                yield return $"This exemption no longer applies: {exemption}";
            }

            if (exemption.Split('|', 2, StringSplitOptions.TrimEntries) is not [_, not ""])
            {
                yield return $"This exemption has no reason: {exemption}";
            }
        }
    }

    private static string CommandOf(string exemption) => exemption.Split('|')[0].Trim();

    private static bool IsCalled(string command, List<string> calls) =>
        calls.Exists(call => $"{CallLine.Parse(call).Command} ".StartsWith($"{command} ", StringComparison.Ordinal));

    private static List<string> SuccessfulCalls(Version release) =>
        [.. Script.Parts.SelectMany(part => Successful(Script.ResultsOf(part, release)))];

    private static IEnumerable<string> Successful(List<CallResult> results) =>
        results.Where(result => result.Status == 0).Select(result => result.Call);

    /// <summary>Returns the full name of each command that has no subcommands, such as "domain key add".</summary>
    private static List<string> Commands()
    {
        Terminal terminal = new(TextReader.Null, TextWriter.Null, TextWriter.Null, isInteractive: false);
        return [.. CommandLine.Make(terminal).Subcommands.SelectMany(Leaves)];
    }

    private static IEnumerable<string> Leaves(Command command) => command.Subcommands.Count == 0
        ? [command.Name]
        : command.Subcommands.SelectMany(Leaves).Select(name => $"{command.Name} {name}");

    /// <summary>A names.txt has only what its release added, so those of the earlier releases count too.</summary>
    private static IEnumerable<string> ReleasedCommands(Version release) =>
        from folder in Directory.GetDirectories(Path.Combine(Programs.Root, "tests/Integration/Stored"))
        where Version.TryParse(Path.GetFileName(folder), out Version? version) && version <= release
        from line in File.ReadLines(Path.Combine(folder, "names.txt"))
        where line.StartsWith("command ", StringComparison.Ordinal)
        select line["command ".Length..];
}
