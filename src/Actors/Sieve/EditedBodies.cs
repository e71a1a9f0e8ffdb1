using System.Text;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sieve;
using MailCluster.Shared.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Actors.Sieve;

/// <summary>Copies a message under another header. Stored bodies are shared, so they are never changed.</summary>
internal sealed class EditedBodies(IBodyStore bodies, ICommitter committer)
{
    /// <summary>The number of different headers that the actions for one message may use.</summary>
    public const int VersionsMax = 8;

    private const string NotWritten = "An edited message could not be written.";

    /// <param name="header">Null if the script has not edited it.</param>
    /// <param name="isRedirected">Adds a Delivered-To field with the user's address (RFC 9228).</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<MailboxCommand.Deliver> GetAsync(FilterPlan plan, SieveHeader? header, bool isRedirected)
    {
        var message = plan.Message;
        if (header is null && !isRedirected)
        {
            return message.Stored;
        }

        header ??= message.Header;
        if (!plan.Edited.TryGetValue((header, isRedirected), out var edited))
        {
            var added = isRedirected ? RawText.From($"Delivered-To: {DomainName.FoldAddress(plan.Mailbox.Address)}\r\n")
                : "";

            // Our Return-Path stays the first field, where it is removed when the message leaves (RFC 5321 §4.4).
            var first = message.Header.Fields is [var path, ..] && path.Is("Return-Path") ? path : null;
            var fields = header.Fields.Where(field => field != first).Select(static field => field.Lines);
            edited = await CopyAsync(plan, FieldText.Bytes(first?.Lines + added + string.Concat(fields)));
            edited = Ascii.IsValid(added) ? edited : edited with { Traits = edited.Traits | MessageTraits.Utf8Header };
            plan.Edited[(header, isRedirected)] = edited;
        }

        return edited;
    }

    private async ValueTask<MailboxCommand.Deliver> CopyAsync(FilterPlan plan, byte[] header)
    {
        var (stored, oldLength) = (plan.Message.Stored, plan.Message.Header.Length);
        var octets = stored.Octets - (long)oldLength + header.Length;
        var staging = new BodyStaging(bodies, committer) { MayBeLocal = true };
        plan.Staged.Add(staging);
        var head = new byte[Math.Min(octets, BodyLayout.HeadOctetsMax)];
        await FillAsync(0, head);
        var wire = default(WireOctetCounter);
        wire.Add(head);
        var (chunks, chunk) = (0, octets > head.Length ? new byte[BodyLayout.ChunkOctets] : []);
        for (long offset = head.Length; offset < octets; offset += chunk.Length)
        {
            var piece = chunk.AsMemory(0, (int)Math.Min(chunk.Length, octets - offset));
            await FillAsync(offset, piece);
            wire.Add(piece.Span);
            if (await staging.StageAsync(++chunks, piece, CancellationToken.None) != CommitOutcome.Committed)
            {
                throw new StoreUnavailableException(NotWritten);
            }
        }

        if (!await staging.FinishAsync(head))
        {
            throw new StoreUnavailableException(NotWritten);
        }

        plan.Bodies.Add(new StoreOperation.InsertBody(staging.Body, head, octets, chunks));
        var wireOctets = (stored.Traits & MessageTraits.Binary) != 0
            ? octets + (wire.EndsInCrLf ? 0 : 2) : wire.Total(finish: true);
        return new(staging.Body, checked((uint)octets), checked((uint)wireOctets), stored.Traits);

        ValueTask FillAsync(long offset, Memory<byte> destination)
        {
            var count = (int)Math.Clamp(header.Length - offset, 0, destination.Length);
            header.AsSpan((int)Math.Min(offset, header.Length), count).CopyTo(destination.Span);
            return FilteredMessage.FillAsync(
                bodies, stored.Body, offset + count - header.Length + oldLength, destination[count..]);
        }
    }
}
