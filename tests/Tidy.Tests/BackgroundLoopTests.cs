using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Checks that repeated background work goes through the job runner.</summary>
public sealed partial class BackgroundLoopTests
{
    /// <summary>The runner itself, and the projects that do not run inside a node.</summary>
    private static readonly string[] Unchecked =
        ["src/Actors/Jobs/", "src/LoadTest/", "src/Conformance/", "src/Import/"];

    [Fact]
    public void Only_the_job_runner_and_the_exempted_files_repeat_work_on_a_timer()
    {
        HashSet<string> exempt = Exemptions.Of("loop");
        string[] found =
        [
            .. Repository.CodeUnder("src/").Where(file =>
                !Unchecked.Any(folder => file.StartsWith(folder, StringComparison.Ordinal))
                && HasLoop(CodeText.Blank(Repository.Read(file)))),
        ];

        Offences.None(found.Except(exempt).Select(file => $"{file} has a loop of its own; see \"Adding a job\"")
            .Concat(exempt.Except(found).Select(file => $"{file} needs no exemption")));
    }

    [Theory]
    [InlineData(true, "class Expiry : BackgroundService")]
    [InlineData(true, "using PeriodicTimer timer = new(interval, time);")]
    [InlineData(true, "Timers.StartPeriodicTimer(key, tick, interval);")]
    [InlineData(true, "time.CreateTimer(_ => Check(a, b), null, TimeSpan.Zero, Interval);")]
    [InlineData(true, "while (true) { try { Work(); } finally { } await Task.Delay(pause, time); }")]
    [InlineData(true, "while (!_stop.IsCancellationRequested) { await Task.Delay(pause, time); }")]
    [InlineData(false, "time.CreateTimer(_ => End(), null, deadline, Timeout.InfiniteTimeSpan);")]
    [InlineData(false, "while (true) { Read(); } await Task.Delay(pause, time);")]
    public void Loops_are_told_from_single_waits(bool isLoop, string code) => Assert.Equal(isLoop, HasLoop(code));

    [Fact]
    public void The_manual_lists_every_job()
    {
        IEnumerable<string> names = Repository.CodeUnder("src/").Select(Repository.Read)
            .Where(code => code.Contains("using MailCluster.Actors.Jobs;", StringComparison.Ordinal))
            .SelectMany(code => JobName().Matches(code)).Select(match => match.Groups["name"].Value);

        Assert.Equal(
            names.Distinct().Order(),
            JobRow().Matches(Repository.Read("docs/jobs.md")).Select(match => match.Groups[1].Value).Order());
    }

    private static bool HasLoop(string code) => Periodic().IsMatch(code)
        || Timer().Matches(code).Any(timer => !timer.Value.EndsWith("InfiniteTimeSpan)", StringComparison.Ordinal))
        || EndlessLoop().Matches(code).Any(loop => loop.Value.Contains("Task.Delay(", StringComparison.Ordinal));

    [GeneratedRegex(@"\b(BackgroundService|(Start)?PeriodicTimer|Schedule(Tell)?Repeatedly\w*)\b")]
    private static partial Regex Periodic();

    [GeneratedRegex(@"(\.CreateTimer|\bnew Timer)\((?>[^()]+|(?<open>\()|(?<-open>\)))*\)")]
    private static partial Regex Timer();

    [GeneratedRegex(
        @"(while \((true|![\w.]+IsCancellationRequested)\)|for \(; ; \))\s*\{(?>[^{}]+|(?<open>\{)|(?<-open>\}))*\}")]
    private static partial Regex EndlessLoop();

    [GeneratedRegex(@"""(?<name>[a-z-]+)"",\s+JobScope\.|( Add|Sweeper\.Add| Writing)\(""(?<name>[a-z-]+)""")]
    private static partial Regex JobName();

    [GeneratedRegex(@"^\| `([a-z-]+)` \| (?:cluster|shard|node) ", RegexOptions.Multiline)]
    private static partial Regex JobRow();
}
