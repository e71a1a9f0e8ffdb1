using System.Buffers;
using System.Text;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Smtp;
using MimeKit;
using Xunit;

namespace MailCluster.Remote.Tests.Signing;

public sealed class LineNormalizerTests
{
    private const string From = "From: alice@example.test\r\n";

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_valid_message_is_not_touched()
    {
        var message = Held($"{From}X-Long: {new string('x', 990)}\r\n\r\n{new string('y', 998)}\r\n\u00E4\0 \r\nend");

        Assert.Same(message, await NormalizedOctets.OfAsync(message, isBinary: false, Stop));
    }

    [Theory]
    [InlineData("A: b\n\nc\nd\re\r", "A: b\r\n\r\nc\r\nd\r\ne\r\n")]
    [InlineData("A: b\rFrom: eve\r\n\r\n", "A: b From: eve\r\n\r\n")]
    [InlineData("A: b\r\n\rFrom: eve\r\n", "A: b\r\n\r\nFrom: eve\r\n")]
    public async Task Bare_line_ends_become_CRLF_but_never_begin_a_field(string message, string expected) =>
        Assert.Equal(expected, await NormalizeAsync(message));

    [Fact]
    public async Task A_long_field_is_folded_at_white_space()
    {
        var field = "References:" + string.Concat(Enumerable.Range(0, 300).Select(i => $" <{i}@far.test>"));

        var sent = await NormalizeAsync(field + "\r\n\r\nx\r\n");

        Assert.Equal(field + "\r\n\r\nx\r\n", sent.Replace("\r\n ", " ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_list_without_white_space_is_folded_between_its_items()
    {
        string[] addresses = [.. Enumerable.Range(0, 300).Select(i => $"member{i}@far.test")];

        using var sent = Parse(await NormalizeAsync($"To:{string.Join(',', addresses)}\r\n\r\n"));

        Assert.Equal(addresses, sent.To.Mailboxes.Select(mailbox => mailbox.Address));
    }

    [Fact]
    public async Task Every_part_decodes_to_its_original_content()
    {
        foreach (var seed in TestSeed.Range(40, first: 0))
        {
            var random = new Random(seed);
            var message = From + Entity(random, depth: 0);

            using var before = Parse(message);
            using var after = Parse(await NormalizeAsync(message));

            Assert.True(Contents(before).SequenceEqual(Contents(after)), $"Seed {seed}");
        }
    }

    [Theory]
    [InlineData("multipart/mixed boundary=\"b\"")]
    [InlineData("multipart/mixed, boundary=b")]
    [InlineData("multipart/mixed; boundary=\"b\"; utf-8")]
    [InlineData("Multipart / Mixed (c);\r\n BOUNDARY = b charset=utf-8")]
    [InlineData("multipart/mixed; boundary*0=b")]
    public async Task A_multipart_with_an_irregular_type_keeps_its_boundaries(string type)
    {
        var start = $"Content-Type: {type}\r\n\r\n--b\r\n";
        var line = new string('x', 1500);

        var sent = await NormalizeAsync($"{start}\r\n{line}\r\n--b--\r\n");

        Assert.Equal(
            $"{start}Content-Transfer-Encoding: quoted-printable\r\n\r\n{line}\r\n--b--\r\n",
            sent.Replace("=\r\n", "", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("\"8bit\"")]
    [InlineData("8 bit")]
    [InlineData("7bits")]
    public async Task A_part_with_a_misspelled_encoding_keeps_its_content(string encoding)
    {
        var line = new string('x', 1500) + "\r\n";

        using var sent = Parse(await NormalizeAsync($"{From}Content-Transfer-Encoding: {encoding}\r\n\r\n{line}"));

        Assert.Equal(line.TrimEnd(), Assert.Single(Contents(sent)).TrimEnd());
    }

    [Fact]
    public async Task Any_input_gives_valid_lines_however_it_is_split()
    {
        string[] pieces =
        [
            "\r\n", "\r\n", "\n", "\r", " ", "\t", "=", "-", ",", "x", "\u0080", "A:", "--b\r\n", "--b--\r\n",
            "Content-Type: multipart/digest; boundary=b\r\n", "Content-Type: message/rfc822\r\n",
            "Content-Transfer-Encoding: base64\r\n", "Content-Transfer-Encoding: quoted-printable\r\n",
        ];
        foreach (var seed in TestSeed.Range(500, first: 0))
        {
            var random = new Random(seed);
            var message = From + string.Concat(random.GetItems(pieces, 20).Select(piece =>
                piece.Length == 1 && random.Next(3) == 0 ? new string(piece[0], random.Next(990, 1010)) : piece));
            var whole = await NormalizeAsync(message);

            var plan = await NormalizedOctets.PlanAsync(Held(message), isBinary: false, Stop);
            var normalizer = new LineNormalizer(plan?.EntitiesToEncode ?? new HashSet<int>());
            var output = new ArrayBufferWriter<byte>();
            foreach (var chunk in Encoding.Latin1.GetBytes(message).Chunk(random.Next(1, 9)))
            {
                normalizer.Add(chunk, output);
            }

            normalizer.End(output);
            Assert.True(whole == Encoding.Latin1.GetString(output.WrittenSpan), $"Seed {seed}");
        }
    }

    [Theory]
    [InlineData(SmtpBodyKind.SevenBit, true)]
    [InlineData(SmtpBodyKind.EightBitMime, false)]
    [InlineData(SmtpBodyKind.BinaryMime, false)]
    public async Task The_signature_covers_the_repaired_message(SmtpBodyKind kind, bool isModernHost)
    {
        var run = new SigningRun();
        var words = string.Concat(Enumerable.Repeat("<p>word</p> ", 8000));
        var stored = run.Store($"{From}Subject: {words[..2000]}\r\n\r\n{words}\r\n", kind: kind);

        var sent = await run.SendAsync(stored, isModernHost ? SigningRun.All : SigningRun.Old);

        AssertValidLines(Encoding.Latin1.GetString(sent));
        Assert.Equal(2, Verifier.CheckByMimeKit(sent, run.Keys).Length);
        using var parsed = Parse(Encoding.Latin1.GetString(sent));
        Assert.Equal(words, Assert.Single(Contents(parsed)).TrimEnd('\r', '\n'));
    }

    [Fact]
    public async Task Only_the_header_of_a_binary_message_is_repaired()
    {
        var run = new SigningRun();
        var body = $"\r\n\r\n{new string('x', 2000)}\n\r\0";
        var stored = run.Store($"{From}Subject: {new string('s', 2000)}{body}", kind: SmtpBodyKind.BinaryMime);

        var sent = Encoding.Latin1.GetString(await run.SendAsync(stored, SigningRun.All));

        Assert.EndsWith(body, sent, StringComparison.Ordinal);
        AssertValidLines(sent[..^body.Length]);
    }

    private static string Entity(Random random, int depth)
    {
        string[] words = ["word", " ", "\t", "=", "--b0", "-", ".", "\u00E4", "=41"];
        var text = "a" + string.Concat(random.GetItems(words, random.Next(2000)));
        switch (random.Next(depth < 3 ? 6 : 3))
        {
            case 0:
                return $"Content-Transfer-Encoding:\r\n 8bit\r\n\r\n{text}\r\nshort = \r\n{text} \r\n";
            case 1:
                var base64 = Convert.ToBase64String(Encoding.Latin1.GetBytes(text));
                return $"Content-Transfer-Encoding: BASE64\r\n\r\n{base64}\r\n";
            case 2:
                var quoted = text.Replace("=", "=3D", StringComparison.Ordinal);
                return $"Content-Transfer-Encoding: quoted-printable\r\n\r\n{quoted}=\r\nend\r\n";
            case 3:
                return $"Content-Type: message/rfc822\r\n\r\n{From}{Entity(random, depth + 1)}";
            default:
                return $"Content-Type: multipart/mixed;\r\n boundary=\"b{depth}\"\r\n\r\n{text}\r\n"
                    + $"--b{depth}\r\n{Entity(random, depth + 1)}--b{depth} \r\n{Entity(random, depth + 1)}"
                    + $"--b{depth}--\r\n";
        }
    }

    private static List<string> Contents(MimeMessage message) =>
    [
        .. message.BodyParts.SelectMany(static entity =>
        {
            if (entity is MessagePart attached)
            {
                return Contents(attached.Message!);
            }

            using var content = new MemoryStream();
            ((MimePart)entity).Content!.DecodeTo(content, Stop);
            return [Encoding.Latin1.GetString(content.ToArray())];
        }),
    ];

    /// <summary>Also checks the lines, the length and that the result can be read a second time.</summary>
    private static async Task<string> NormalizeAsync(string message)
    {
        var octets = await NormalizedOctets.OfAsync(Held(message), isBinary: false, Stop);
        var buffer = new byte[octets.Length + 1];
        Assert.Equal(0, await octets.ReadAsync(octets.Length, buffer, Stop));
        Assert.Equal(octets.Length, await octets.ReadAsync(0, buffer, Stop));
        var text = Encoding.Latin1.GetString(buffer.AsSpan(..^1));
        AssertValidLines(text);
        return text;
    }

    private static void AssertValidLines(string text) =>
        Assert.DoesNotContain(text.Split("\r\n"), line => line.Length > 998 || line.AsSpan().ContainsAny('\r', '\n'));

    private static HeldOctets Held(string message) => new(Encoding.Latin1.GetBytes(message));

    private static MimeMessage Parse(string message) =>
        MimeMessage.Load(new MemoryStream(Encoding.Latin1.GetBytes(message)), Stop);
}
