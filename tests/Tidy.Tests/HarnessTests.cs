using System.Diagnostics;
using System.Xml.Linq;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Tests tests/Harness. The planted tests are explicit, and run only in the process started here.</summary>
public sealed class HarnessTests
{
    [Fact]
    public async Task A_test_that_hangs_fails_under_its_name_and_the_other_results_are_kept()
    {
        string file = Path.GetTempFileName();
        ProcessStartInfo start = new(
            Path.ChangeExtension(typeof(HarnessTests).Assembly.Location, null),
            ["-explicit", "only", "-class", "*+Planted*", "-maxThreads", "8", "-xml", file])
        {
            Environment = { ["MAILCLUSTER_TEST_LIMIT"] = "5", ["DOTNET_ThreadPool_ForceMinWorkerThreads"] = "10" },
            RedirectStandardOutput = true,
        };
        using Process run = Process.Start(start)!;
        string output = await run.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        await run.WaitForExitAsync(TestContext.Current.CancellationToken);
        Dictionary<string, XElement> tests =
            XDocument.Load(file).Descendants("test").ToDictionary(test => test.Attribute("method")!.Value);
        File.Delete(file);

        Assert.True(run.ExitCode == 1, output);
        Assert.Equal("Pass", tests[nameof(PlantedBlock.This_test_passes)].Attribute("result")!.Value);
        Assert.Matches(
            "(?s)(?=.*The test did not end within 5 seconds).*the last log line",
            tests[nameof(PlantedBlock.This_test_blocks)].Value);
        Assert.Matches("The test did not end", tests[nameof(PlantedDisposal.Its_disposal_never_ends)].Value);
        Assert.Matches("class fixture did not end", tests[nameof(PlantedFixture.Its_fixture_never_starts)].Value);
    }

    [Theory]
    [InlineData("quick", "*This_test*", "quick")]
    [InlineData("full", "*This_test*", "full quick")]
    [InlineData("drill", "*This_test*", "drill row")]
    [InlineData(null, "*This_test*", "quick")]
    [InlineData(null, "*_is_a_drill", "drill")]
    [Trait("Tier", "full")]
    public async Task Each_tier_runs_its_own_tests_and_rows(string? tier, string methods, string expected)
    {
        string file = Path.GetTempFileName();
        ProcessStartInfo start = new(
            Path.ChangeExtension(typeof(HarnessTests).Assembly.Location, null),
            ["-explicit", "only", "-class", "*+Tiered", "-method", methods, "-reporter", "silent", "-xml", file])
        {
            Environment = { ["MAILCLUSTER_TIER"] = tier },
            RedirectStandardOutput = true,
        };
        using Process run = Process.Start(start)!;
        await run.WaitForExitAsync(TestContext.Current.CancellationToken);
        string[] ran = [.. XDocument.Load(file).Descendants("output").Select(output => output.Value.Trim())];
        File.Delete(file);

        Assert.Equal(expected.Split(' '), ran.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Only_the_test_that_leaves_the_state_of_its_fixture_changed_fails()
    {
        using Script script = new();
        string program = Path.ChangeExtension(typeof(HarnessTests).Assembly.Location, null);
        await script.RunAsync($"'{program}' -explicit only -class '*+Sharing' -xml results.xml");
        XElement[] tests = [.. XDocument.Load(script.PathOf("results.xml")).Descendants("test")];

        Assert.Equal(3, tests.Length);
        XElement failed = Assert.Single(tests, test => test.Attribute("result")!.Value != "Pass");
        Assert.Contains("added: kept", failed.Value, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_read_of_a_log_waits_for_its_line_or_marker_and_ends_with_the_log()
    {
        LogBuffer log = new();
        log.Add("marker");
        Task<string> line = log.WaitForLineAsync(text => text == "late", "late");
        Task<string> missing = log.WaitForLineAsync(text => text == "never", "never");
        Task<string> upToMarker = log.ReadToMarkerAsync(() => log.Add("early"), text => text == "marker");
        Assert.False(line.IsCompleted || upToMarker.IsCompleted);

        log.Add("late");
        log.Add("marker");
        log.Add("last");
        log.Complete();

        Assert.Equal("late", await line);
        Assert.Equal("marker\nearly\nlate\n", await upToMarker);
        await Assert.ThrowsAsync<InvalidOperationException>(() => missing);
        string whole = await log.ReadToMarkerAsync(() => Assert.Fail("The writer has ended."), _ => true);
        Assert.EndsWith("marker\nlast\n", whole, StringComparison.Ordinal);
    }

    [Fact]
    public void Drills_are_only_in_the_suites_that_test_sh_runs_for_drills()
    {
        string[] projects = ["Integration", "Simulation", "Harness", "Tidy.Tests"];
        Offences.None(
            from file in Repository.CodeUnder("tests/")
            let text = Repository.Read(file)
            where text.Contains("\"drill\"", StringComparison.Ordinal) && !projects.Contains(file.Split('/')[1])
                && !text.Contains("\"Group\", \"objects\"", StringComparison.Ordinal)
            select file);
    }

    /// <summary>Each call opens the file anew, so it competes as another process would.</summary>
    [Fact]
    public async Task The_machine_lock_has_one_holder_and_goes_to_the_one_that_waits()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using IDisposable otherRuns = await MachineLock.TakeAsync("harness-test", token);
        IDisposable first = await MachineLock.TakeAsync("harness", token);
        Task<IDisposable> second = MachineLock.TakeAsync("harness", token);
        Assert.False(second.IsCompleted);

        first.Dispose();
        Task<IDisposable> third = MachineLock.TakeAsync("harness", token);
        using (await second)
        {
            Assert.False(third.IsCompleted);
        }

        (await third).Dispose();
    }

    public sealed class Tiered(ITestOutputHelper output)
    {
        [Theory(Explicit = true)]
        [InlineData("quick")]
        [InlineData("row", Traits = ["Tier", "drill"])]
        public void This_test_has_a_drill_row(string name) => AssertRuns(name);

        [Fact(Explicit = true)]
        [Trait("Tier", "full")]
        public void This_test_is_slow() => AssertRuns("full");

        [Fact(Explicit = true)]
        [Trait("Tier", "drill")]
        public void This_test_is_a_drill() => AssertRuns("drill");

        private void AssertRuns(string name)
        {
            Assert.NotNull(TestContext.Current.Test);
            output.WriteLine(name);
        }
    }

    public sealed class Sharing(SharedList shared) : IClassFixture<SharedList>
    {
        [Theory(Explicit = true)]
        [InlineData("first")]
        [InlineData("kept")]
        [InlineData("last")]
        public void It_adds_a_name_and_removes_all_but_one(string name)
        {
            Assert.True(shared.Names.Add(name));
            shared.Names.RemoveWhere(added => added != "kept");
        }
    }

    public sealed class SharedList : IDisposable
    {
        private readonly SharedState _state;

        public SharedList() => _state = new(() => Task.FromResult(Names.ToArray()));

        public HashSet<string> Names { get; } = [];

        public void Dispose() => _state.Dispose();
    }

    public sealed class PlantedBlock
    {
        [Fact(Explicit = true)]
        public void This_test_blocks()
        {
            using FailureLog log = new(new LogBuffer());
            log.Write(new byte[100_000].Select(_ => (byte)'\n').ToArray());
            log.Write("the last log line\n"u8);
            using ManualResetEvent never = new(false);
            Assert.True(never.WaitOne());
        }

        [Fact(Explicit = true)]
        public void This_test_passes() => Assert.NotNull(TestContext.Current.Test);
    }

    public sealed class PlantedDisposal : IAsyncDisposable
    {
        [Fact(Explicit = true)]
        public void Its_disposal_never_ends() => Assert.NotNull(TestContext.Current.Test);

        public ValueTask DisposeAsync() => new(new TaskCompletionSource().Task);
    }

    public sealed class PlantedFixture(StuckFixture fixture) : IClassFixture<StuckFixture>
    {
        [Fact(Explicit = true)]
        public void Its_fixture_never_starts() => Assert.NotNull(fixture);
    }

    /// <summary>xunit also creates the fixtures of explicit tests that it does not run.</summary>
    public sealed class StuckFixture : IAsyncLifetime
    {
        public ValueTask InitializeAsync() =>
            Environment.GetCommandLineArgs().Contains("-explicit") ? new(new TaskCompletionSource().Task) : default;

        public ValueTask DisposeAsync() => default;
    }
}
