using System.Buffers.Text;
using System.Text;

namespace MailCluster.LoadTest.Clients;

/// <summary>The identity of a test message that was found in a mailbox.</summary>
/// <param name="Octets">The size of the body as it was sent.</param>
internal readonly record struct FoundMessage(long Number, int Octets);

/// <summary>
/// Generates the messages of a run. Each body is a slice of one long text, selected by the message number, so sending
/// needs no extra memory and a retrieved body can be verified.
/// </summary>
internal sealed class LoadMessage
{
    private const int LineSize = 80;
    private const int Lines = 997;
    private const int TextSize = LineSize * Lines;

    /// <summary>
    /// The maximum size of the header that <see cref="WriteHeader"/> writes, not counting the addresses.
    /// </summary>
    public const int HeaderSizeMax = 512;

    /// <summary>
    /// The header field that identifies the run and message: "X-MailCluster-Load: RUN NUMBER OCTETS".
    /// </summary>
    private static ReadOnlySpan<byte> Mark => "X-MailCluster-Load: "u8;

    private readonly byte[] _text = new byte[TextSize * 2];
    private readonly byte[] _markOfRun;

    public LoadMessage(string run)
    {
        Run = run;
        _markOfRun = [.. Mark, .. Encoding.ASCII.GetBytes(run), (byte)' '];
        // All lines differ, and none starts with a dot. The fixed seed gives the same text in every run.
        var random = new Random(20);
        for (var at = 0; at < TextSize; at++)
        {
            _text[at] = (at % LineSize) switch
            {
                LineSize - 2 => (byte)'\r',
                LineSize - 1 => (byte)'\n',
                var column when column % 8 == 7 => (byte)' ',
                _ => (byte)('a' + random.Next(26)),
            };
        }

        _text.AsSpan(0, TextSize).CopyTo(_text.AsSpan(TextSize));
    }

    public string Run { get; }

    /// <summary>Adjusts a requested body size so that the body ends with CRLF and no CRLF is cut in half.</summary>
    public static int BodySize(int wanted)
    {
        var size = Math.Max(wanted, 4);
        return (size - 2) % LineSize == LineSize - 1 ? size - 1 : size;
    }

    /// <returns>The number of bytes written.</returns>
    public int WriteHeader(Span<byte> buffer, long number, int size, ReadOnlySpan<byte> sender, ReadOnlySpan<byte> to)
    {
        var at = 0;
        Put(buffer, ref at, "From: <"u8);
        Put(buffer, ref at, sender);
        Put(buffer, ref at, ">\r\nTo: <"u8);
        Put(buffer, ref at, to);
        Put(buffer, ref at, ">\r\nSubject: Load test\r\nMessage-ID: <"u8);
        Put(buffer, ref at, number);
        buffer[at++] = (byte)'.';
        Put(buffer, ref at, _markOfRun.AsSpan(Mark.Length, _markOfRun.Length - Mark.Length - 1));
        Put(buffer, ref at, "@load.invalid>\r\n"u8);
        Put(buffer, ref at, _markOfRun);
        Put(buffer, ref at, number);
        buffer[at++] = (byte)' ';
        Put(buffer, ref at, size);
        Put(buffer, ref at, "\r\n\r\n"u8);
        return at;
    }

    /// <summary>Returns the longest contiguous slice of a body from an offset, excluding the final CRLF.</summary>
    public ReadOnlyMemory<byte> Piece(long number, int size, int offset)
    {
        var from = (int)(((number * 7 % Lines * LineSize) + offset) % TextSize);
        return _text.AsMemory(from, Math.Min(TextSize, size - 2 - offset));
    }

    /// <summary>Finds this run's marker field in a header. Returns false if the message is not from this run.</summary>
    public bool TryFind(ReadOnlySpan<byte> header, out FoundMessage found)
    {
        found = default;
        var at = header.IndexOf(_markOfRun);
        if (at < 0)
        {
            return false;
        }

        var rest = header[(at + _markOfRun.Length)..];
        if (!Utf8Parser.TryParse(rest, out long number, out var length) || length + 1 >= rest.Length
            || !Utf8Parser.TryParse(rest[(length + 1)..], out int octets, out _))
        {
            return false;
        }

        found = new FoundMessage(number, octets);
        return true;
    }

    /// <summary>Returns true if the body is identical to the one that was sent.</summary>
    public bool IsBody(FoundMessage found, ReadOnlySpan<byte> body)
    {
        if (body.Length != found.Octets || !body.EndsWith("\r\n"u8))
        {
            return false;
        }

        for (var offset = 0; offset < body.Length - 2;)
        {
            var piece = Piece(found.Number, found.Octets, offset).Span;
            if (!body.Slice(offset, piece.Length).SequenceEqual(piece))
            {
                return false;
            }

            offset += piece.Length;
        }

        return true;
    }

    private static void Put(Span<byte> buffer, ref int at, ReadOnlySpan<byte> octets)
    {
        octets.CopyTo(buffer[at..]);
        at += octets.Length;
    }

    private static void Put(Span<byte> buffer, ref int at, long number)
    {
        Utf8Formatter.TryFormat(number, buffer[at..], out var written);
        at += written;
    }
}
