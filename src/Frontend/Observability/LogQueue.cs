using System.Buffers;
using System.Text;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// A bounded buffer of log lines with one writer thread, so that no connection waits for the output. Debug lines are
/// dropped when it is half full, Information lines at seven eighths, and all lines when it is full. The number of
/// dropped lines is logged with the next write.
/// </summary>
internal sealed class LogQueue : IDisposable
{
    /// <summary>
    /// How long lines are batched before a write. One write costs as much as formatting several lines.
    /// </summary>
    private static readonly TimeSpan Gathering = TimeSpan.FromMilliseconds(10);

    private readonly Lock _gate = new();
    private readonly Stream _output;
    private readonly int _linesMax;
    private readonly ManualResetEventSlim _filled = new(false);
    private readonly ManualResetEventSlim _stopping = new(false);
    private readonly Thread _writer;
    private ArrayBufferWriter<byte> _waiting = new(64 * 1024);
    private ArrayBufferWriter<byte> _writing = new(64 * 1024);
    private int _lines;
    private long _dropped;

    public LogQueue(Stream output, int linesMax)
    {
        _output = output;
        _linesMax = linesMax;
        _writer = new Thread(Run) { IsBackground = true, Name = "log" };
        _writer.Start();
    }

    /// <summary>Queues a line that ends in LF, or drops it if the buffer is too full.</summary>
    public void Add(LogLevel level, StringBuilder line)
    {
        lock (_gate)
        {
            if (!TryTake(level))
            {
                return;
            }

            foreach (var chunk in line.GetChunks())
            {
                var target = _waiting.GetSpan(Encoding.UTF8.GetMaxByteCount(chunk.Length));
                _waiting.Advance(Encoding.UTF8.GetBytes(chunk.Span, target));
            }
        }

        _filled.Set();
    }

    /// <summary>Queues a line that is already encoded as UTF-8.</summary>
    public void Add(LogLevel level, ReadOnlySpan<byte> line)
    {
        lock (_gate)
        {
            if (!TryTake(level))
            {
                return;
            }

            _waiting.Write(line);
        }

        _filled.Set();
    }

    /// <summary>Writes the remaining lines and stops the writer.</summary>
    public void Dispose()
    {
        _stopping.Set();
        _filled.Set();
        // A blocked output must not keep the process from exiting.
        if (_writer.Join(TimeSpan.FromSeconds(2)))
        {
            _filled.Dispose();
            _stopping.Dispose();
        }
    }

    private bool TryTake(LogLevel level)
    {
        if (_lines >= Room(level))
        {
            _dropped++;
            return false;
        }

        _lines++;
        return true;
    }

    private int Room(LogLevel level) => level switch
    {
        <= LogLevel.Debug => _linesMax / 2,
        LogLevel.Information => _linesMax - (_linesMax / 8),
        _ => _linesMax,
    };

    private void Run()
    {
        while (!_stopping.IsSet)
        {
            _filled.Wait();
            _stopping.Wait(Gathering);
            _filled.Reset();
            Flush();
        }

        Flush();
    }

    private void Flush()
    {
        long dropped;
        lock (_gate)
        {
            (_waiting, _writing) = (_writing, _waiting);
            dropped = _dropped;
            _dropped = 0;
            _lines = 0;
        }

        try
        {
            _output.Write(_writing.WrittenSpan);
            if (dropped > 0)
            {
                _output.Write(
                    Encoding.UTF8.GetBytes($"# {dropped} log lines were dropped: the output is slower than the log\n"));
            }

            _output.Flush();
        }
        catch (IOException)
        {
            // The output is closed. There is nowhere to report that, and the node can serve mail without a log.
        }

        _writing.ResetWrittenCount();
    }
}
