using Xunit;

namespace MailCluster.Harness;

/// <summary>
/// Collects the lines of a log that another thread or process writes. A line arrives some time after its event, so
/// every read waits for a line.
/// </summary>
public sealed class LogBuffer
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private readonly List<string> _lines = [];
    private TaskCompletionSource? _lineAdded;
    private bool _isComplete;

    public void Add(string line)
    {
        lock (_lock)
        {
            _lines.Add(line);
            WakeReaders();
        }
    }

    /// <summary>Declares that the writer has ended, and that all its lines have been added.</summary>
    public void Complete()
    {
        lock (_lock)
        {
            _isComplete = true;
            WakeReaders();
        }
    }

    /// <summary>Returns the first wanted line. It may have been written before the call.</summary>
    /// <param name="what">Describes the line in the failure message.</param>
    public async Task<string> WaitForLineAsync(Func<string, bool> isWanted, string what)
    {
        var index = await FindAsync(0, isWanted, what).ConfigureAwait(false);
        lock (_lock)
        {
            return index is { } found ? _lines[found] : throw Missing("The log has ended without", what);
        }
    }

    /// <summary>Returns the log up to a marker that is written now, or the whole log if it ends first.</summary>
    /// <param name="writeMarker">Makes the writer log the marker. It is not called if the log is complete.</param>
    public async Task<string> ReadToMarkerAsync(Action writeMarker, Func<string, bool> isMarker)
    {
        int start;
        lock (_lock)
        {
            if (_isComplete)
            {
                return Join(_lines);
            }

            start = _lines.Count;
        }

        writeMarker();
        var marker = await FindAsync(start, isMarker, "the marker").ConfigureAwait(false);
        lock (_lock)
        {
            return Join(_lines.Take(marker ?? _lines.Count));
        }
    }

    /// <summary>Returns the lines that have arrived. Some may be missing, so no assertion may use them.</summary>
    public string LogForFailure()
    {
        lock (_lock)
        {
            return Join(_lines);
        }
    }

    private static string Join(IEnumerable<string> lines) => string.Concat(lines.Select(static line => line + "\n"));

    /// <summary>Returns the index of the line, or null if the log is complete without it.</summary>
    private async Task<int?> FindAsync(int next, Func<string, bool> isWanted, string what)
    {
        var cancelled = TestContext.Current.CancellationToken;
        var start = TimeProvider.System.GetTimestamp();
        while (true)
        {
            Task lineAdded;
            lock (_lock)
            {
                for (; next < _lines.Count; next++)
                {
                    if (isWanted(_lines[next]))
                    {
                        return next;
                    }
                }

                if (_isComplete)
                {
                    return null;
                }

                if (TimeProvider.System.GetElapsedTime(start) >= LongestWait)
                {
                    throw Missing("Waited in vain for", what);
                }

                _lineAdded ??= new(TaskCreationOptions.RunContinuationsAsynchronously);
                lineAdded = _lineAdded.Task;
            }

            await lineAdded.WaitAsync(TimeSpan.FromSeconds(1), cancelled)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancelled.ThrowIfCancellationRequested();
        }
    }

    private InvalidOperationException Missing(string problem, string what) =>
        new($"{problem} this line: {what}\nThe last lines are:\n{Join(_lines.TakeLast(50))}");

    private void WakeReaders()
    {
        _lineAdded?.SetResult();
        _lineAdded = null;
    }
}
