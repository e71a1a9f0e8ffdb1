using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Remote.Origin;

namespace MailCluster.Remote.Signing;

/// <summary>What is known of a message after one reading.</summary>
/// <param name="Start">Where what leaves begins: behind our Return-Path:.</param>
/// <param name="Signatures">Whole fields to be put before it; empty: nobody of ours signs it.</param>
/// <param name="HasNonAsciiHeader">Octets above 127 in the header.</param>
/// <param name="HasNonAsciiBody">Octets above 127 behind it; false also while nobody had to read it.</param>
/// <param name="DeliveredTo">As <see cref="ForwardLoop.Read"/> gives them.</param>
internal sealed record SignedMessage(
    int Start, ReadOnlyMemory<byte> Signatures, bool HasNonAsciiHeader, bool HasNonAsciiBody,
    ImmutableArray<string> DeliveredTo);

/// <summary>Reads a message once, in bounded memory, and signs it as its octets will stand on the wire.</summary>
internal sealed class MessageSigner(SigningDomains domains, TimeProvider time)
{
    private const int BufferOctets = 64 * 1024;

    /// <summary>Of a longer header nothing is known, and it leaves unsigned: far above what is accepted.</summary>
    private const int HeaderOctetsMax = 4 * 1024 * 1024;

    /// <param name="readsBody">Also when nobody signs it.</param>
    public async Task<SignedMessage> SignAsync(
        IOctets message, MessageSource source, bool readsBody, CancellationToken cancellationToken)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(BufferOctets);
        try
        {
            var (filled, header) = (0, (MessageHeader?)null);
            while (header is null)
            {
                if (filled == buffer.Length)
                {
                    if (filled >= HeaderOctetsMax)
                    {
                        header = MessageHeader.Read(buffer.AsMemory(0, filled), isWhole: true)!;
                        return new SignedMessage(
                            header.Start, default, header.HasNonAscii, HasNonAsciiBody: true,
                            ForwardLoop.Read(header));
                    }

                    buffer = Grow(buffer);
                }

                var count = await message.ReadAsync(filled, buffer.AsMemory(filled), cancellationToken)
                    .ConfigureAwait(false);
                filled += count;
                header = MessageHeader.Read(buffer.AsMemory(0, filled), count == 0 || filled >= message.Length);
            }

            var deliveredTo = ForwardLoop.Read(header);
            var domain = await domains.FindAsync(header, source, cancellationToken).ConfigureAwait(false);
            if (domain is null && !readsBody)
            {
                return new SignedMessage(
                    header.Start, default, header.HasNonAscii, HasNonAsciiBody: false, deliveredTo);
            }

            using var body = new CanonicalBody(isRelaxed: true, [new BodyScope(IsRelaxed: true, OctetsMax: null)]);
            var hasNonAscii = await ReadBodyAsync(
                message, buffer.AsMemory(header.BodyAt, filled - header.BodyAt), filled, body, cancellationToken)
                .ConfigureAwait(false);
            var signatures = domain is null ? []
                : HeaderSignature.Write(
                    header, body.End().Single().Hash.Hash, domain.Keys, domain.Name, time.GetUtcNow());
            return new SignedMessage(header.Start, signatures, header.HasNonAscii, hasNonAscii, deliveredTo);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private static byte[] Grow(byte[] buffer)
    {
        var larger = ArrayPool<byte>.Shared.Rent(buffer.Length * 4);
        buffer.CopyTo(larger, 0);
        ArrayPool<byte>.Shared.Return(buffer);
        return larger;
    }

    /// <summary>Whether there is an octet above 127.</summary>
    /// <param name="first">Of the body, as far as it was read with the header.</param>
    /// <param name="at">Behind them.</param>
    private static async ValueTask<bool> ReadBodyAsync(
        IOctets message, ReadOnlyMemory<byte> first, long at, CanonicalBody body, CancellationToken cancellationToken)
    {
        body.Add(first.Span);
        var hasNonAscii = first.Span.ContainsAnyInRange((byte)0x80, (byte)0xFF);
        if (at >= message.Length)
        {
            return hasNonAscii;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(BufferOctets);
        try
        {
            int count;
            while ((count = await message.ReadAsync(at, buffer, cancellationToken).ConfigureAwait(false)) > 0)
            {
                var octets = buffer.AsSpan(0, count);
                body.Add(octets);
                hasNonAscii = hasNonAscii || octets.ContainsAnyInRange((byte)0x80, (byte)0xFF);
                at += count;
            }

            return hasNonAscii;
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
