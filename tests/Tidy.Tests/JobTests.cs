using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Tests the background jobs of ./test.sh.</summary>
public sealed class JobTests : IDisposable
{
    private readonly Script _script = new();

    /// <summary>A subshell cannot wait for the job, like a shell whose later child has got the same id.</summary>
    [Theory]
    [InlineData(0, 0, "")]
    [InlineData(3, 1, "== the job 'build' has failed; its exit code is 3\n")]
    public async Task A_job_keeps_its_exit_code_after_the_shell_has_forgotten_it(
        int jobCode, int expectedCode, string expectedOutput)
    {
        (int code, string output) = await _script.RunAsync($"""
            mkdir TestResults
            source "$ROOT/tests/jobs.sh"
            start_job build exit {jobCode}
            until job_has_ended build; do sleep 0.1; done
            (wait_for_job build)
            """);

        Assert.Equal(expectedCode, code);
        Assert.Equal(expectedOutput, output);
    }

    [Fact]
    public async Task A_killed_job_has_failed_although_an_earlier_run_has_passed()
    {
        (int code, string output) = await _script.RunAsync("""
            mkdir TestResults
            echo 0 >TestResults/build.code
            source "$ROOT/tests/jobs.sh"
            start_job build sleep 30 >/dev/null 2>&1
            kill -KILL $!
            wait_for_job build
            """);

        Assert.Equal(1, code);
        Assert.Contains("its exit code is unknown", output, StringComparison.Ordinal);
    }

    public void Dispose() => _script.Dispose();
}
