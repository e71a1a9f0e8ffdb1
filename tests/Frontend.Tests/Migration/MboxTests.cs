using System.Globalization;
using System.Text;
using MailCluster.Import;
using MailCluster.Shared.Mailboxes;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

public sealed class MboxTests
{
    private const string Mark = "From a@b.test Fri Jul  8 12:08:34 2011\n";

    [Theory]
    [InlineData("From a@b Fri Jul  8 12:08:34 2011\n", "2011-07-08T12:08:34Z")]
    [InlineData("From a@b Fri Jul 08 12:08 2011\r\n", "2011-07-08T12:08:00Z")]
    [InlineData("From - Mon Jan 01 12:00:00 2024", "2024-01-01T12:00:00Z")]
    [InlineData("From MAILER-DAEMON Fri Jul  8 12:08:34 EST 2011", "2011-07-08T12:08:34Z")]
    [InlineData("From a b c Fri Jul  8 12:08:34 2011 +0200", "2011-07-08T12:08:34+02:00")]
    [InlineData("From a@b Fri Jul  8 12:08:34 -0730 2011", "2011-07-08T12:08:34-07:30")]
    [InlineData("From a@b Sat Apr 12 2025 15:59:28", "2025-04-12T15:59:28Z")]
    [InlineData("From a@b Sat Apr 12 2025 15:59:28 GMT+0200 (Central European Summer Time)", "2025-04-12T15:59:28+02:00")]
    [InlineData("From a@b Sat, 12 Apr 2025 15:59:28 +0200", "2025-04-12T15:59:28+02:00")]
    [InlineData("From a@b 2025-04-12T15:59:28Z", "2025-04-12T15:59:28Z")]
    [InlineData("From a@b 2025-04-12 15:59:28+02:00", "2025-04-12T15:59:28+02:00")]
    [InlineData("From a@b Sat Apr 12 03:59:28 PM CEST 2025", "2025-04-12T15:59:28Z")]
    [InlineData("From a@b Saturday April 12 0:59:60 MET DST 2025", "2025-04-12T00:59:59Z")]
    [InlineData("From a!b Fri Jul  8 12:08:34 2011 remote from host", "2011-07-08T12:08:34Z")]
    [InlineData("From may 12 abc-1200 Fri Jul  8 12:08:34 2011", "2011-07-08T12:08:34Z")]
    public void A_From_line_has_a_date(string line, string date)
    {
        Assert.True(MboxPostmark.TryParse(Encoding.ASCII.GetBytes(line), out var found));
        Assert.Equal(DateTimeOffset.Parse(date, CultureInfo.InvariantCulture), found);
    }

    [Theory]
    [InlineData("From here on it rains.\n")]
    [InlineData("From 10:30 on Fri Jul 8 2011 it rained.\n")]
    [InlineData("From Fri Jul 8 2011 on\n")]
    [InlineData("From a@b Fri Jul 32 12:08:34 2011\n")]
    [InlineData("From a@b Fri Feb 29 12:08:34 2011\n")]
    [InlineData("From a@b Fri Jul  8 12:08:34\n")]
    [InlineData("From a@b Fri Jul  8 25:08:34 2011\n")]
    [InlineData("from a@b Fri Jul  8 12:08:34 2011\n")]
    [InlineData("From\n")]
    [InlineData("")]
    public void A_line_without_a_date_begins_no_message(string line) =>
        Assert.False(MboxPostmark.TryParse(Encoding.ASCII.GetBytes(line), out _));

    [Theory]
    [InlineData("", new string[0])]
    [InlineData("\n\n", new string[0])]
    [InlineData(Mark, new[] { "" })]
    [InlineData(Mark + "A: 1\n\nbody\n\n" + Mark + "B: 2\n\nlast\n\n", new[] { "A: 1\n\nbody\n", "B: 2\n\nlast\n" })]
    [InlineData(Mark + "A: 1\n\nno final line end", new[] { "A: 1\n\nno final line end" })]
    [InlineData(Mark + "A: 1\n\ntwo empty lines\n\n\n" + Mark + "B: 2\n",
        new[] { "A: 1\n\ntwo empty lines\n\n", "B: 2\n" })]
    [InlineData(Mark + "A: 1\n\nFrom here on it rains.\n\n", new[] { "A: 1\n\nFrom here on it rains.\n" })]
    [InlineData(Mark + "A: 1\n\nx\n" + Mark + "\n", new[] { "A: 1\n\nx\n" + Mark })]
    [InlineData(Mark + Mark, new[] { Mark })]
    [InlineData(Mark + "A: 1\n\nno empty line\n" + Mark + "B: 2\n", new[] { "A: 1\n\nno empty line\n", "B: 2\n" })]
    [InlineData(Mark + "A: 1\n" + Mark + "B: 2\n", new[] { "A: 1\n", "B: 2\n" })]
    [InlineData(Mark + "From - Sat Apr 12 15:59:28 2025\n>From - Sat Apr 12 15:59:28 2025\nA: 1\n\nx\n", new[] { "A: 1\n\nx\n" })]
    [InlineData("From \nSubject: 1\n\nx\n\nFrom \nSubject: 2\n", new[] { "Subject: 1\n\nx\n", "Subject: 2\n" })]
    [InlineData("From a@b Mi Mai  7 12:08:34 2025\nSubject: 1\n\nx\nFrom a@b Do Mai  8 12:08:34 2025\nSubject: 2\n",
        new[] { "Subject: 1\n\nx\n", "Subject: 2\n" })]
    [InlineData(Mark + "A: 1\n\n\nFrom here on\nthere: only text\n", new[] { "A: 1\n\n\nFrom here on\nthere: only text\n" })]
    public void Messages_end_before_the_empty_line_in_front_of_the_next(string mbox, string[] messages)
    {
        Assert.Equal(messages, Split(mbox));
        Assert.Equal(
            messages.Select(message => message.ReplaceLineEndings("\r\n")), Split(mbox.ReplaceLineEndings("\r\n")));
    }

    [Fact]
    public void A_file_without_an_initial_From_line_is_refused_with_the_line_number() =>
        Assert.Contains("line 2", Assert.Throws<SourceFault>(() => Split("\nSubject: x\n\nbody\n")).Message,
            StringComparison.Ordinal);

    [Fact]
    public void An_ambiguous_From_line_is_reported()
    {
        var messages = Scan(
            $"{Mark}A: 1\n\nx\n\nFrom bob\nSubject: text, or not?\n\ny\n\n{Mark}B: 2\n\nFrom here on it rains.\n");

        Assert.Equal(2, messages.Count);
        Assert.Contains("Line 6", messages[0].Doubt, StringComparison.Ordinal);
        Assert.Null(messages[1].Doubt);
        Assert.Contains("Line 5", Assert.Single(Scan($"{Mark}A: 1\n\nx\n{Mark}no header\n")).Doubt,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(100, 2)]
    [InlineData(1, 2)]
    [InlineData(-1, 2)]
    [InlineData(long.MaxValue, 2)]
    public void A_Content_Length_that_misses_the_next_message_is_ignored(long length, int messages) =>
        Assert.Equal(messages, Split($"{Mark}Content-Length: {length}\n\nx\n\n{Mark}B: 1\n\ny\n").Length);

    [Theory]
    [InlineData("\n")]
    [InlineData("")]
    public void From_lines_within_a_valid_Content_Length_are_body_text(string between)
    {
        var text = $">From here\n\n{Mark}Subject: a quotation\n\n";
        var messages = Scan($"{Mark}Content-Length: {text.Length}\n\n{text}{between}{Mark}B: 1\n");

        Assert.Equal(2, messages.Count);
        Assert.Equal(text.Length, messages[0].End - messages[0].Body);
        Assert.True(messages[0].IsUnquoted);
    }

    [Fact]
    public void Ids_and_flags_are_read_from_the_header_only()
    {
        var message = Assert.Single(Scan(
            $"{Mark}Subject: x\nX-UIDL: abc!~ \nStatus: RO\nx-status: AFD\n\nX-UIDL: other\nStatus: x\n"));

        Assert.Equal("abc!~", message.UniqueId);
        Assert.Equal(
            MessageAttributes.Seen | MessageAttributes.Answered | MessageAttributes.Flagged | MessageAttributes.Deleted,
            message.Flags);
        Assert.Equal(new DateTimeOffset(2011, 7, 8, 12, 8, 34, TimeSpan.Zero), message.Date);
    }

    [Theory]
    [InlineData("X-Mozilla-Status: 0001", false, MessageAttributes.Seen)]
    [InlineData("X-Mozilla-Status: 1006", false, MessageAttributes.Answered | MessageAttributes.Flagged)]
    [InlineData("X-Mozilla-Status: 0009", true, MessageAttributes.Seen)]
    [InlineData("X-Mozilla-Status2: 00200000", true, MessageAttributes.None)]
    [InlineData("X-Mozilla-Status2: 10000000", false, MessageAttributes.None)]
    [InlineData("X-IMAP: 1797542586 0000000004\nSubject: DON'T DELETE THIS MESSAGE -- FOLDER INTERNAL DATA", true,
        MessageAttributes.None)]
    [InlineData("X-IMAPbase: 1797542586 0000000004\nSubject: DON'T DELETE THIS MESSAGE", false, MessageAttributes.None)]
    public void Deleted_and_internal_messages_are_skipped(
        string fields, bool isLeftOut, MessageAttributes flags)
    {
        var message = Assert.Single(Scan($"{Mark}{fields}\nFrom: a@b\n\nbody\n"));

        Assert.Equal((isLeftOut, flags), (message.IsLeftOut, message.Flags));
    }

    [Theory]
    [InlineData("From - Thu Jan  1 00:00:00 1970\n")]
    [InlineData("From \n")]
    public void A_From_line_without_a_date_falls_back_to_the_header(string mark) =>
        Assert.Equal(
            new DateTimeOffset(2011, 7, 8, 12, 8, 34, TimeSpan.FromHours(2)),
            Assert.Single(Scan($"{mark}Date: Fri, 8 Jul 2011 12:08:34 +0200\n\nx\n")).Date);

    [Theory]
    [InlineData(nameof(MboxQuoting.Rd), ">From x\n>>From y\n>from\n> From\n>Fro\n>", "From x\r\n>From y\r\n>from\r\n> From\r\n>Fro\r\n>")]
    [InlineData(nameof(MboxQuoting.O), ">From x\n>>From y\n>From", "From x\r\n>>From y\r\n>From")]
    [InlineData(nameof(MboxQuoting.None), ">From x\n", ">From x\r\n")]
    [InlineData(nameof(MboxQuoting.None), "a\r\nb\n\nc\rd\n\r\n\r", "a\r\nb\r\n\r\nc\rd\r\n\r\n\r")]
    [InlineData(nameof(MboxQuoting.Rd), "a\r>From b\r\rc\r", "a\r\nFrom b\r\n\r\nc\r\n", true)]
    public async Task Lines_are_converted_to_their_SMTP_form(
        string quoting, string file, string stored, bool endsLinesInCr = false)
    {
        foreach (var piece in (int[])[1, 2, 7, 4096])
        {
            using var stream = new StoredFormStream(
                new Trickle(Encoding.Latin1.GetBytes(file + "beyond"), piece), file.Length,
                Enum.Parse<MboxQuoting>(quoting), endsLinesInCr);
            using var all = new MemoryStream();
            await stream.CopyToAsync(all, TestContext.Current.CancellationToken);
            Assert.Equal(stored, Encoding.Latin1.GetString(all.ToArray()));
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public void A_hundred_thousand_messages_and_an_endless_line_take_constant_memory()
    {
        const int Messages = 100_000;
        var body = Encoding.ASCII.GetBytes($"{Mark}Subject: x\n\n{new string('y', 200)}\n\n");
        var scanner = new MboxScanner(Repeated(body, Messages, (byte)'z', 20_000_000), 0);
        _ = scanner.Next();
        var before = GC.GetAllocatedBytesForCurrentThread();
        var count = 1;
        MboxMessage? last = null;
        for (; scanner.Next() is { } message; count++)
        {
            last = message;
        }

        Assert.Equal(Messages, count);
        Assert.Equal(20_000_000 + "Subject: x\n\n".Length + 200 + 2, last!.End - last.Start);

        // Each message needs only a small allocation, however large the file is.
        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - before) / count, 0, 3000);
    }

    private static string[] Split(string mbox) =>
        [.. Scan(mbox).Select(message => mbox[(int)message.Start..(int)message.End])];

    private static List<MboxMessage> Scan(string mbox)
    {
        var octets = Encoding.Latin1.GetBytes(mbox);
        List<MboxMessage>? expected = null;
        foreach (var most in (int[])[1, 3, 100_000])
        {
            List<MboxMessage> found = [];
            var scanner = new MboxScanner(
                (buffer, offset) =>
                {
                    var rest = octets.AsSpan((int)Math.Min(offset, octets.Length));
                    rest = rest[..Math.Min(rest.Length, Math.Min(most, buffer.Length))];
                    rest.CopyTo(buffer);
                    return rest.Length;
                },
                0);
            while (scanner.Next() is { } message)
            {
                found.Add(message);
            }

            expected ??= found;
            Assert.Equal(expected.Select(Comparable), found.Select(Comparable));
        }

        return expected!;

        // A record compares a list by reference.
        static (MboxMessage, string) Comparable(MboxMessage message) =>
            (message with { Keywords = Array.Empty<string>() }, string.Join(' ', message.Keywords));
    }

    /// <summary>A stream that returns only a few bytes per read.</summary>
    private sealed class Trickle(byte[] octets, int most) : MemoryStream(octets)
    {
        public override int Read(byte[] buffer, int offset, int count) =>
            base.Read(buffer, offset, Math.Min(count, most));

        public override int Read(Span<byte> buffer) => base.Read(buffer[..Math.Min(buffer.Length, most)]);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            ValueTask.FromResult(Read(buffer.Span));
    }

    /// <summary>Simulates a large file: a repeated block followed by a repeated byte.</summary>
    private static ReadOctets Repeated(byte[] block, int blocks, byte tail, long tails) => (buffer, offset) =>
    {
        var length = (long)block.Length * blocks;
        var count = (int)Math.Min(buffer.Length, length + tails - offset);
        for (var index = 0; index < count; index++)
        {
            buffer[index] = offset + index < length ? block[(offset + index) % block.Length] : tail;
        }

        return count;
    };
}
