using System.Buffers.Text;
using System.Text;
using System.Text.Json;

namespace MailCluster.LoadTest.Ledgers;

/// <summary>The events that the ledger records for one user's copy of a message.</summary>
[Flags]
internal enum Entry
{
    None = 0,

    /// <summary>The server accepted the message with 250.</summary>
    Acknowledged = 1,

    /// <summary>The message was retrieved and not deleted.</summary>
    Seen = 2,

    /// <summary>A QUIT that deletes the message was sent.</summary>
    Removing = 4,

    /// <summary>The server answered that QUIT with +OK.</summary>
    Removed = 8,
}

/// <summary>The parsed contents of a ledger file. A last line that a crash truncated is ignored.</summary>
internal sealed class LedgerContents
{
    private const int LineMax = 1024 * 1024;

    private readonly HashSet<long> _acknowledged = [];

    private LedgerContents(LedgerHead head)
    {
        Head = head;
        Users = new Dictionary<long, Entry>?[head.Users];
    }

    public LedgerHead Head { get; }

    /// <summary>Entries by user index and message number. An element is null if that user has no entries.</summary>
    public Dictionary<long, Entry>?[] Users { get; }

    /// <summary>False if the generator crashed, in which case some acknowledgements may be missing.</summary>
    public bool IsFinished { get; private set; }

    public long Acknowledged => _acknowledged.Count;

    public long RemovedCount { get; private set; }

    public bool IsAcknowledged(long number) => _acknowledged.Contains(number);

    public static LedgerContents Read(string path) => Read(path, int.MaxValue);

    public static LedgerHead ReadHead(string path) => Read(path, 1).Head;

    private static LedgerContents Read(string path, int lines)
    {
        LedgerContents? book = null;
        var sessions = new Dictionary<long, (int User, long[] Numbers)>();
        var line = 0;
        try
        {
            foreach (var text in Lines(path).Take(lines))
            {
                line++;
                if (book is null)
                {
                    var head = JsonSerializer.Deserialize(text.Span, LedgerJson.Default.LedgerHead);
                    book = head is { Version: LedgerHead.CurrentVersion }
                        ? new LedgerContents(head)
                        : throw new JsonException($"Version {head?.Version} is not supported.");
                }
                else if (!book.Take(text.Span, sessions))
                {
                    throw new JsonException("The line is not a valid ledger entry.");
                }
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new LoadFaultException($"The ledger {path} cannot be read: {exception.Message}");
        }
        catch (JsonException exception)
        {
            throw new LoadFaultException(
                $"{path} is not a ledger file: line {line}: {exception.Message} Name the ledger that a load run wrote.");
        }

        return book ?? throw new LoadFaultException(
            $"{path} is empty or is not a ledger. A run that stops before it starts leaves an empty one.");
    }

    /// <summary>Reads the file again to find the queue ids of the given acknowledged messages.</summary>
    public static Dictionary<long, string> QueueIds(string path, IReadOnlySet<long> numbers)
    {
        var found = new Dictionary<long, string>();
        foreach (var line in Lines(path))
        {
            var text = line.Span;
            if (text.StartsWith("A "u8) && Utf8Parser.TryParse(text[2..], out long number, out var length)
                && numbers.Contains(number))
            {
                var rest = text[(3 + length)..];
                var end = rest.IndexOf((byte)' ');
                found[number] = Encoding.ASCII.GetString(end < 0 ? rest : rest[..end]);
            }
        }

        return found;
    }

    private bool Take(ReadOnlySpan<byte> line, Dictionary<long, (int User, long[] Numbers)> sessions)
    {
        if (line.SequenceEqual("E"u8))
        {
            IsFinished = true;
            return true;
        }

        if (line.Length < 3 || line[1] != ' ')
        {
            return false;
        }

        var at = 2;
        return line[0] switch
        {
            (byte)'A' => TakeAcknowledged(line, at),
            (byte)'I' => TakeRemoving(line, at, sessions),
            (byte)'D' => TryNumber(line, ref at, out var session) && TakeRemoved(session, sessions),
            (byte)'S' => TryUser(line, ref at, out var user) && TryNumber(line, ref at, out var seen)
                && Add(user, seen, Entry.Seen),
            _ => false,
        };
    }

    private bool TakeAcknowledged(ReadOnlySpan<byte> line, int at)
    {
        if (!TryNumber(line, ref at, out var number))
        {
            return false;
        }

        var id = line[Math.Min(at, line.Length)..].IndexOf((byte)' ');
        if (id < 0)
        {
            return false; // the entry lists no recipients
        }

        at += id + 1;
        _acknowledged.Add(number);
        while (at < line.Length)
        {
            if (!TryUser(line, ref at, out var user))
            {
                return false;
            }

            Add(user, number, Entry.Acknowledged);
        }

        return true;
    }

    private bool TakeRemoving(
        ReadOnlySpan<byte> line, int at, Dictionary<long, (int User, long[] Numbers)> sessions)
    {
        if (!TryNumber(line, ref at, out var session) || !TryUser(line, ref at, out var user))
        {
            return false;
        }

        var numbers = new List<long>();
        while (at < line.Length)
        {
            if (!TryNumber(line, ref at, out var number))
            {
                return false;
            }

            numbers.Add(number);
            Add(user, number, Entry.Removing);
        }

        sessions[session] = (user, [.. numbers]);
        return true;
    }

    private bool TakeRemoved(long session, Dictionary<long, (int User, long[] Numbers)> sessions)
    {
        if (!sessions.Remove(session, out var marked))
        {
            return false;
        }

        foreach (var number in marked.Numbers)
        {
            Add(marked.User, number, Entry.Removed);
            RemovedCount++;
        }

        return true;
    }

    private bool Add(int user, long number, Entry entry)
    {
        var messages = Users[user] ??= [];
        messages[number] = messages.GetValueOrDefault(number) | entry;
        return true;
    }

    private bool TryUser(ReadOnlySpan<byte> line, ref int at, out int user)
    {
        var isNumber = TryNumber(line, ref at, out var number);
        user = (int)number;
        return isNumber && number >= 0 && number < Users.Length;
    }

    private static bool TryNumber(ReadOnlySpan<byte> line, ref int at, out long number)
    {
        number = 0;
        if (at >= line.Length || !Utf8Parser.TryParse(line[at..], out number, out var length))
        {
            return false;
        }

        at += length + 1;
        return true;
    }

    /// <summary>Returns the file's complete lines, without line endings.</summary>
    private static IEnumerable<ReadOnlyMemory<byte>> Lines(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, 1);
        var buffer = new byte[64 * 1024];
        var length = 0;
        while (true)
        {
            var count = file.Read(buffer, length, buffer.Length - length);
            if (count == 0)
            {
                yield break;
            }

            length += count;
            var from = 0;
            while (buffer.AsSpan(from, length - from).IndexOf((byte)'\n') is var end and >= 0)
            {
                yield return buffer.AsMemory(from, end);
                from += end + 1;
            }

            buffer.AsSpan(from, length - from).CopyTo(buffer);
            length -= from;
            if (length == buffer.Length)
            {
                if (length >= LineMax)
                {
                    throw new JsonException("A line is too long.");
                }

                Array.Resize(ref buffer, length * 2);
            }
        }
    }
}
