using Xunit.v3;

namespace MailCluster.Harness;

/// <summary>Prints every half minute how far the suite named in MAILCLUSTER_SUITE has come.</summary>
internal sealed class ProgressLines : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private readonly Timer? _timer;
    private int _cases;
    private int _tests;
    private int _failed;

    public ProgressLines(int cases)
    {
        if (Environment.GetEnvironmentVariable("MAILCLUSTER_SUITE") is { } suite && cases > 0)
        {
            var output = new StreamWriter(Console.OpenStandardOutput()) { AutoFlush = true };
            _timer = new Timer(
                _ => output.WriteLine($"   {suite}: {100 * _cases / cases} %, {_tests} tests, {_failed} failures"
                    + (IsWaiting ? "; waiting for a timing test in another process" : "")),
                null, Interval, Interval);
        }
    }

    public bool IsWaiting { get; set; }

    /// <param name="cases">A theory is one case, but as many tests as it has rows.</param>
    public void Add(int cases, RunSummary summary)
    {
        Interlocked.Add(ref _cases, cases);
        Interlocked.Add(ref _tests, summary.Total);
        Interlocked.Add(ref _failed, summary.Failed);
    }

    public void Dispose() => _timer?.Dispose();
}
