using System.Buffers;
using System.Text;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Tests.Imap;
using MailCluster.Intake;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

public sealed class BodySpoolTests
{
    /// <summary>If the buffer were reused, a late commit would store another session's data.</summary>
    [Fact]
    public void The_head_buffer_is_unchanged_while_a_commit_may_be_running()
    {
        var transaction = new SmtpTransaction("", "", SmtpPath.Null, SmtpBodyKind.EightBitMime, true, null, [], 100);
        using var spool = new BodySpool(
            new BodyStaging(new StoredMessages(), null!), [], transaction, isDotStuffed: false, new HeaderScanner([]));
        spool.ExpectChunk(5, isLast: true);
        Assert.True(spool.Take(new ReadOnlySequence<byte>("hello"u8.ToArray()), out _));
        var head = spool.Head;
        spool.LeaveHead();
        spool.Dispose();

        var next = ArrayPool<byte>.Shared.Rent(4096);
        next.AsSpan().Clear();
        ArrayPool<byte>.Shared.Return(next);
        Assert.Equal("hello", Encoding.ASCII.GetString(head.Span));
    }

    /// <summary>Tests RFC 8601 §5 with the input split at every possible position.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Forged_authentication_results_are_not_stored(bool isDotStuffed)
    {
        const string kept = "A: b\r\nC: d\r\n\r\n..text\r\nAuthentication-Results: mx.test; none\r\n";
        var sent = kept.Replace("C:", "Authentication-Results: mx.test;\r\n\tspf=pass\r\nC:", StringComparison.Ordinal);
        sent = isDotStuffed ? sent.Replace("..text", "...text", StringComparison.Ordinal) + ".\r\n" : sent;
        for (var split = 1; split < sent.Length; split++)
        {
            var transaction = new SmtpTransaction(
                "", "", SmtpPath.Null, SmtpBodyKind.EightBitMime, true, null, [], 1000);
            using var spool = new BodySpool(
                new BodyStaging(new StoredMessages(), null!), "T: t\r\n"u8, transaction, isDotStuffed,
                new HeaderScanner([]), filter: new ForgedResults("mx.test"));
            spool.ExpectChunk(sent.Length, isLast: true);
            var octets = new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes(sent));
            var isWhole = false;
            foreach (var part in new[] { octets.Slice(0, split), octets.Slice(split) })
            {
                var rest = part;
                while (rest.Length > 0 && !isWhole)
                {
                    isWhole = spool.Take(rest, out var taken);
                    rest = rest.Slice(taken);
                }
            }

            Assert.True(isWhole);
            await spool.StoreAsync(isWhole);
            Assert.Equal("T: t\r\n" + kept, Encoding.ASCII.GetString(spool.Head.Span));
            Assert.Equal(kept.Length, spool.Summary.Octets);
        }
    }

    /// <summary>
    /// A header can be longer than the in-memory buffer, and a forged field can straddle the boundary.
    /// </summary>
    [Theory]
    [InlineData(true, 900)]
    [InlineData(false, 900)]
    [InlineData(true, 70_001)]
    [InlineData(false, 131_072)]
    public async Task Forged_authentication_results_are_removed_from_chunks(bool isDotStuffed, int pieceOctets)
    {
        const string forged = "Authentication-Results: mx.test; none\r\n";
        var fields = string.Concat(Enumerable.Range(0, 5000).Select(x => $"X-{x}: {x}\r\n{forged}"));
        var sent = fields + "\r\n" + new string('x', 200_000) + "\r\n" + forged;
        var kept = fields.Replace(forged, "", StringComparison.Ordinal) + sent[fields.Length..];
        var stored = new StoredChunks();
        var transaction = new SmtpTransaction(
            "", "", SmtpPath.Null, SmtpBodyKind.EightBitMime, true, null, [], 10_000_000);
        using var spool = new BodySpool(
            new BodyStaging(new StoredMessages(), stored), [], transaction, isDotStuffed, new HeaderScanner([]),
            filter: new ForgedResults("mx.test"));
        spool.ExpectChunk(sent.Length, isLast: true);
        var octets = new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes(sent + (isDotStuffed ? ".\r\n" : "")));
        var isWhole = false;
        while (!isWhole)
        {
            isWhole = spool.Take(octets.Slice(0, Math.Min(octets.Length, pieceOctets)), out var taken);
            octets = octets.Slice(taken);
            await spool.StoreAsync(isWhole);
        }

        Assert.Equal(kept, Encoding.ASCII.GetString(spool.Head.Span) + stored.Text);
        Assert.Equal(kept.Length, spool.StoredOctets);
    }

    [Fact]
    public async Task The_size_limit_applies_to_a_message_of_only_forged_fields()
    {
        var transaction = new SmtpTransaction("", "", SmtpPath.Null, SmtpBodyKind.EightBitMime, true, null, [], 100);
        using var spool = new BodySpool(
            new BodyStaging(new StoredMessages(), null!), [], transaction, isDotStuffed: true, new HeaderScanner([]),
            filter: new ForgedResults("mx.test"));
        var sent = string.Concat(Enumerable.Repeat("Authentication-Results: mx.test; none\r\n", 3)) + ".\r\n";
        Assert.True(spool.Take(new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes(sent)), out _));
        await spool.StoreAsync(isWhole: true);
        Assert.True(spool.Summary.Octets > transaction.OctetsMax);
    }

    /// <summary>Without the empty line, the new body would be parsed as part of the header.</summary>
    [Theory]
    [InlineData("", "\r\n")]
    [InlineData("A: b\r\n", "A: b\r\n\r\n")]
    [InlineData("A: b\n\nold", "A: b\n\n")]
    [InlineData("\r\nold", "\r\n")]
    public async Task A_replacement_body_starts_after_an_empty_line(string sent, string header)
    {
        var transaction = new SmtpTransaction("", "", SmtpPath.Null, SmtpBodyKind.EightBitMime, true, null, [], 100);
        using var spool = new BodySpool(
            new BodyStaging(new StoredMessages(), null!), "T: t\r\n"u8, transaction, isDotStuffed: false,
            new HeaderScanner([]));
        spool.ExpectChunk(sent.Length, isLast: true);
        spool.Take(new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes(sent)), out _);
        await spool.StoreAsync(isWhole: true);

        Assert.False(spool.BeginBody(sent.Length + 1));
        Assert.True(spool.BeginBody(Math.Min(sent.Length, header.Length)));
        spool.Take(new ReadOnlySequence<byte>("new"u8.ToArray()), out _);
        await spool.StoreAsync(isWhole: true);

        Assert.Equal($"T: t\r\n{header}new", Encoding.ASCII.GetString(spool.Head.Span));
        Assert.Equal(spool.Head.Length, spool.StoredOctets);
        var wire = $"T: t\r\n{header}new\r\n".ReplaceLineEndings("\r\n");
        Assert.Equal(wire.Length, (int)spool.WireOctets);
    }

    private sealed class StoredChunks : ICommitter
    {
        private readonly StringBuilder _text = new();

        public string Text => _text.ToString();

        public bool TryEnqueue(CommitUnit unit) => true;

        public void Completed(CommitUnit unit)
        {
            foreach (var chunk in unit.Operations.OfType<StoreOperation.StageChunk>())
            {
                _text.Append(Encoding.ASCII.GetString(chunk.Octets.Span));
            }

            unit.End(CommitOutcome.Committed);
        }
    }
}
