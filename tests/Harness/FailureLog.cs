using System.Collections.Concurrent;

namespace MailCluster.Harness;

/// <summary>
/// A stream that keeps the end of a log. If a test of the class that created it fails, the part that was written during
/// that test is added to its output.
/// </summary>
public sealed class FailureLog : MemoryStream
{
    private const int KeptBytes = 32 * 1024;

    private static readonly AsyncLocal<ConcurrentQueue<FailureLog>?> s_ofClass = new();
    private readonly Lock _lock = new();
    private readonly LogBuffer _copy;

    /// <param name="copy">Receives all lines, for the tests to await. Each write must end with a whole line.</param>
    public FailureLog(LogBuffer copy)
    {
        _copy = copy;
        s_ofClass.Value?.Enqueue(this);
    }

    /// <summary>In a derived class, <see cref="MemoryStream"/> passes the other overloads to this one.</summary>
    public override void Write(byte[] buffer, int offset, int count)
    {
        lock (_lock)
        {
            base.Write(buffer, offset, count);
            if (Length > 2 * KeptBytes)
            {
                GetBuffer().AsSpan((int)Length - KeptBytes, KeptBytes).CopyTo(GetBuffer());
                SetLength(KeptBytes);
            }
        }

        var text = System.Text.Encoding.UTF8.GetString(buffer, offset, count);
        foreach (var line in text.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            _copy.Add(line);
        }
    }

    internal static void BeginClass() => s_ofClass.Value = [];

    /// <summary>Returns the text of the current class's logs, and empties them.</summary>
    internal static string TakeAll() => string.Concat(s_ofClass.Value!.Select(log => log.Take()));

    private string Take()
    {
        lock (_lock)
        {
            var text = System.Text.Encoding.UTF8.GetString(ToArray());
            if (CanWrite)
            {
                SetLength(0);
            }

            return text;
        }
    }
}
