using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Remote.Tests.Smtp;

/// <summary>
/// Supplies messages as they are stored, without our Return-Path: line. Nothing is converted, so a message that a
/// server does not support is reported as unsuitable.
/// </summary>
internal sealed class StoredMail(IBodyStore bodies, TlsExemptions exemptions = default) : IOutgoingMail
{
    /// <summary>
    /// The number of bytes read to find the end of the first line. Most messages fit entirely, so they need only one
    /// read from the store.
    /// </summary>
    private const int HeadOctets = 4096;

    /// <summary>The failure for a message that would need conversion (RFC 6152 §3, RFC 3030 §3).</summary>
    private static readonly OutgoingText.Unsuitable NoEightBit = new(
        new RemoteReply(0, "5.6.3", "The message has octets that the host does not take, and is not converted"));

    /// <summary>The failure for a message that needs SMTPUTF8 (RFC 6531 §3.5, with status 5.6.7 from §3.7.4).</summary>
    private static readonly OutgoingText.Unsuitable NoSmtpUtf8 = new(
        new RemoteReply(0, "5.6.7", "The message has UTF-8 in its header, which the host does not take"));

    public async ValueTask<OutgoingText> PrepareAsync(
        Transfer transfer, PeerAbilities abilities, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(transfer);
        var hasUtf8Header = (transfer.Traits & MessageTraits.Utf8Header) != 0;
        if (hasUtf8Header && !abilities.TakesSmtpUtf8)
        {
            return NoSmtpUtf8;
        }

        var kind = (transfer.Traits & MessageTraits.Binary) != 0 ? SmtpBodyKind.BinaryMime : transfer.Kind;
        if ((kind == SmtpBodyKind.BinaryMime && !abilities.TakesBinary)
            || (kind == SmtpBodyKind.EightBitMime && !abilities.TakesEightBit))
        {
            return NoEightBit;
        }

        var head = GC.AllocateUninitializedArray<byte>((int)Math.Min(HeadOctets, transfer.Octets));
        var count = await bodies.ReadAsync(transfer.Body, 0, head, cancellationToken).ConfigureAwait(false);
        var first = FirstLineOctets(head.AsSpan(0, count));
        return new OutgoingText.Ready(
            new StoredOctets(bodies, transfer.Body, head.AsMemory(0, count), first, transfer.Octets - first),
            kind, hasUtf8Header);
    }

    public ValueTask<TlsExemptions> ReadExemptionsAsync(Transfer transfer, CancellationToken cancellationToken) =>
        ValueTask.FromResult(exemptions);

    /// <summary>Returns the length of our Return-Path: line, or 0 if the message does not start with one.</summary>
    private static int FirstLineOctets(ReadOnlySpan<byte> head) =>
        head.StartsWith("Return-Path:"u8) ? head.IndexOf((byte)'\n') + 1 : 0;

    /// <param name="head">The start of the body, which has already been read.</param>
    /// <param name="skipped">The number of bytes to skip at the start of the body.</param>
    private sealed class StoredOctets(
        IBodyStore bodies, BodyId body, ReadOnlyMemory<byte> head, int skipped, long length) : IOctets
    {
        public long Length => length;

        public async ValueTask<int> ReadAsync(
            long offset, Memory<byte> destination, CancellationToken cancellationToken)
        {
            var at = offset + skipped;
            var count = 0;
            if (at < head.Length)
            {
                count = Math.Min(destination.Length, head.Length - (int)at);
                head.Span.Slice((int)at, count).CopyTo(destination.Span);
            }

            return count == destination.Length || offset + count >= length
                ? count
                : count + await bodies.ReadAsync(body, at + count, destination[count..], cancellationToken)
                    .ConfigureAwait(false);
        }
    }
}
