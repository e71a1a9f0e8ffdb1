using System.Buffers.Text;
using System.Text.Json;

namespace MailCluster.LoadTest.Ledgers;

/// <summary>
/// An append-only file that records what happened to each message of a run. The line types are: "A number queue-id
/// users..." (the server acknowledged the message); "I session user numbers..." (a QUIT that deletes these messages is
/// about to be sent); "D session" (that QUIT was acknowledged); "S user number" (the message was retrieved and kept);
/// and "E" (the run ended normally).
/// </summary>
/// <remarks>
/// The buffer is written after each iteration of the event loop and before each QUIT, so a generator crash never makes
/// the check blame the server. The file is synced once a second, so a power failure on the generator's host can lose
/// one second of entries.
/// </remarks>
public sealed class Ledger : IDisposable
{
    private readonly FileStream _file;
    private byte[] _buffer = new byte[64 * 1024];
    private int _length;
    private long _sessions;
    private bool _isDirty;

    private Ledger(FileStream file) => _file = file;

    public string Path => _file.Name;

    public long Acknowledged { get; private set; }

    public static Ledger Create(string path, LedgerHead head)
    {
        try
        {
            var options = new FileStreamOptions
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                Share = FileShare.Read,
                BufferSize = 0,
            };
            if (!OperatingSystem.IsWindows())
            {
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite; // the file contains passwords
            }

            var ledger = new Ledger(new FileStream(path, options));
            ledger.Put(JsonSerializer.SerializeToUtf8Bytes(head, LedgerJson.Default.LedgerHead));
            ledger.End();
            ledger.Write();
            return ledger;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new LoadFaultException(
                $"The ledger {path} cannot be created: {exception.Message} Name another file with --ledger.");
        }
    }

    /// <param name="queueId">The queue id from the server's reply, or empty if the reply had none.</param>
    public void Acknowledge(long number, ReadOnlySpan<byte> queueId, ReadOnlySpan<int> users)
    {
        Put("A "u8);
        Put(number);
        Put(" "u8);
        Put(queueId.IsEmpty ? "-"u8 : queueId);
        foreach (var user in users)
        {
            Put(" "u8);
            Put(user);
        }

        End();
        Acknowledged++;
    }

    /// <summary>Records a pending deletion, and writes it to the file before the QUIT is sent.</summary>
    /// <returns>The session id to pass to <see cref="Removed"/>.</returns>
    public long Removing(int user, ReadOnlySpan<long> numbers)
    {
        var session = ++_sessions;
        Put("I "u8);
        Put(session);
        Put(" "u8);
        Put(user);
        foreach (var number in numbers)
        {
            Put(" "u8);
            Put(number);
        }

        End();
        Write();
        return session;
    }

    public void Removed(long session)
    {
        Put("D "u8);
        Put(session);
        End();
    }

    public void Seen(int user, long number)
    {
        Put("S "u8);
        Put(user);
        Put(" "u8);
        Put(number);
        End();
    }

    public void Finish()
    {
        Put("E"u8);
        End();
        Write();
        _file.Flush(flushToDisk: true);
    }

    /// <summary>Writes the buffered entries to the file, without syncing it.</summary>
    public void Write()
    {
        if (_length > 0)
        {
            _file.Write(_buffer, 0, _length);
            _length = 0;
            Volatile.Write(ref _isDirty, true);
        }
    }

    /// <summary>Syncs the file. This blocks, so call it from a thread other than the event loop's.</summary>
    public void FlushToDisk()
    {
        if (Interlocked.Exchange(ref _isDirty, false))
        {
            RandomAccess.FlushToDisk(_file.SafeFileHandle);
        }
    }

    public void Dispose() => _file.Dispose();

    private void Put(long number)
    {
        Grow(20);
        Utf8Formatter.TryFormat(number, _buffer.AsSpan(_length), out var written);
        _length += written;
    }

    private void Put(ReadOnlySpan<byte> octets)
    {
        Grow(octets.Length);
        octets.CopyTo(_buffer.AsSpan(_length));
        _length += octets.Length;
    }

    private void End() => Put("\n"u8);

    /// <summary>Grows the buffer if needed. A line's length depends on the number of recipients.</summary>
    private void Grow(int more)
    {
        if (_buffer.Length - _length < more)
        {
            Array.Resize(ref _buffer, Math.Max(_buffer.Length * 2, _length + more));
        }
    }
}
