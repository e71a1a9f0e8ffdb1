using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Remote.Tests.Smtp;

/// <summary>
/// Messages as they are stored, without our Return-Path: line. Nothing is converted: what a host cannot take is
/// unsuitable for it.
/// </summary>
internal sealed class StoredMail(IBodyStore bodies, TlsExemptions exemptions = default) : IOutgoingMail
{
    /// <summary>
    /// Read to find the end of the first line. Default 4 KiB: most messages are in it as a whole, so that the store is
    /// asked once for them.
    /// </summary>
    private const int HeadOctets = 4096;

    /// <summary>RFC 6152 §3, RFC 3030 §3: conversion was not possible.</summary>
    private static readonly OutgoingText.Unsuitable NoEightBit = new(
        new RemoteReply(0, "5.6.3", "The message has octets that the host does not take, and is not converted"));

    /// <summary>RFC 6531 §3.5, status 5.6.7 of §3.7.4.</summary>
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

    /// <summary>0 when it is not ours: nothing of a message is lost.</summary>
    private static int FirstLineOctets(ReadOnlySpan<byte> head) =>
        head.StartsWith("Return-Path:"u8) ? head.IndexOf((byte)'\n') + 1 : 0;

    /// <param name="head">The beginning of the body, which is not read again.</param>
    /// <param name="skipped">Octets of the body before the first that is shown.</param>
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
