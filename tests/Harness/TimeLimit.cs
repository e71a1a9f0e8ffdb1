using System.Globalization;
using Xunit;
using Xunit.v3;

namespace MailCluster.Harness;

/// <summary>The limit in real time for one test: five minutes, or the seconds in MAILCLUSTER_TEST_LIMIT.</summary>
internal static class TimeLimit
{
    public static TimeSpan Value { get; } = TimeSpan.FromSeconds(
        int.Parse(Environment.GetEnvironmentVariable("MAILCLUSTER_TEST_LIMIT") ?? "300", CultureInfo.InvariantCulture));

    /// <summary>
    /// Runs the work on another thread, because it may block. After the limit, this adds an error and returns
    /// <paramref name="late"/>. The work is cancelled and abandoned, because a thread cannot be stopped.
    /// </summary>
    public static async ValueTask<T> RunAsync<T>(
        string subject, Func<ValueTask<T>> work, ExceptionAggregator errors, T late)
    {
        try
        {
            return await Task.Run(() => work().AsTask()).WaitAsync(Value);
        }
        catch (TimeoutException)
        {
            errors.Add(new TimeoutException($"{subject} did not end within {Value.TotalSeconds} seconds."));
            if (TestContext.Current.Test is not null)
            {
                TestContext.Current.CancelCurrentTest();
            }

            return late;
        }
    }
}
