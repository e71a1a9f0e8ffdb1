using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Tests ./test.sh --repeat. The rounds run small scripts instead of suites.</summary>
public sealed partial class RepeatTests : IDisposable
{
    private readonly Script _script = new();

    [Theory]
    [InlineData("--repeat", "needs a number from 1 to 9999, not ''")]
    [InlineData("--repeat 0", "not '0'")]
    [InlineData("--repeat -3", "not '-3'")]
    [InlineData("--repeat 2x", "not '2x'")]
    [InlineData("--repeat 10000", "not '10000'")]
    [InlineData("--repeat --full", "not '--full'")]
    [InlineData("--repeat 2 --coverage", "cannot be combined")]
    [InlineData("--repeat 2 --seed 1", "cannot be combined")]
    [InlineData("--repeat 2 --only Analyzers", "cannot be combined")]
    public async Task Bad_arguments_are_refused_before_the_build(string arguments, string expected)
    {
        (int code, string output) = await _script.RunAsync($"\"$ROOT/test.sh\" {arguments}");

        Assert.Equal(2, code);
        Assert.Contains(expected, output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task One_failed_round_fails_the_run_and_only_its_output_is_kept()
    {
        (int code, string output) = await _script.RunAsync("""
            "$ROOT/tests/repeat.sh" 3 bash -c '
              echo >>rounds
              if [ "$(wc -l <rounds)" != 2 ]; then echo "5 passed, 0 failed"; exit 0; fi
              printf "12:00:00 Some.Test\n    its message\n" >TestResults/suite.failures
              echo "4 passed, 1 failed"
              exit 1'
            """);

        Assert.Equal(1, code);
        Assert.EndsWith(
            "== 1 of 3 rounds failed\n      1 Some.Test\n14 passed, 1 failed\n", output, StringComparison.Ordinal);
        string kept = Assert.Single(Directory.GetDirectories(_script.PathOf("TestResults/repeat")));
        Assert.Equal("2", Path.GetFileName(kept));
        Assert.Equal(["output.txt", "suite.failures"], Directory.GetFiles(kept).Select(Path.GetFileName).Order());
        AssertLoadHasEnded(output);
    }

    [Theory]
    [InlineData("echo '5 passed, 0 failed'", 0, "10 passed, 0 failed\n")]
    [InlineData("exit 3", 1, "0 passed, 2 failed\n")]
    public async Task The_run_ends_with_the_sum_of_its_rounds(string round, int expectedCode, string sum)
    {
        (int code, string output) = await _script.RunAsync($"\"$ROOT/tests/repeat.sh\" 2 bash -c \"{round}\"");

        Assert.Equal(expectedCode, code);
        Assert.EndsWith(sum, output, StringComparison.Ordinal);
    }

    /// <summary>The round holds a pipe open, so "cat" ends only when the round has ended.</summary>
    [Theory]
    [InlineData("INT", 130)]
    [InlineData("TERM", 143)]
    public async Task A_signal_ends_the_load_and_the_running_round(string signal, int expectedCode)
    {
        (int code, string output) = await _script.RunAsync($"""
            mkfifo pipe
            env --default-signal=INT "$ROOT/tests/repeat.sh" 2 bash -c 'timeout 600 sh -c "exec sleep 600 >pipe"; :' &
            exec <pipe
            kill -{signal} $!
            cat
            wait $!
            """);

        Assert.Equal(expectedCode, code);
        AssertLoadHasEnded(output);
    }

    public void Dispose() => _script.Dispose();

    private static void AssertLoadHasEnded(string output)
    {
        CaptureCollection ids = Load().Match(output).Groups["id"].Captures;
        Assert.NotEmpty(ids);
        Assert.All(ids, id => Assert.False(Directory.Exists($"/proc/{id.Value}")));
    }

    [GeneratedRegex(@"beside the busy processes( (?<id>\d+))+")]
    private static partial Regex Load();
}
