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
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class EditedBodies(IBodyStore bodies, ICommitter committer, LocalCopies copies)
{
    private const string NotWritten = "An edited message could not be written.";

    /// <summary>Returns the body of a redirected copy, which lacks the fields of the local one.</summary>
    /// <param name="header">Null if the script has not edited it.</param>
    /// <param name="isRedirected">Adds a Delivered-To field with the user's address (RFC 9228).</param>
    public ValueTask<MailboxCommand.Deliver> GetAsync(FilterPlan plan, SieveHeader? header, bool isRedirected) =>
        GetAsync(
            plan, header, isRedirected ? $"Delivered-To: {DomainName.FoldAddress(plan.Mailbox.Address)}\r\n" : "");

    /// <summary>Returns the body of a local copy for this envelope recipient.</summary>
    public async ValueTask<MailboxCommand.Deliver> GetLocalAsync(FilterPlan plan, SieveHeader? header, string recipient)
    {
        var fields = plan.Mailbox.FieldsFor(recipient);
        if (header is null && fields.Length > 0 && !plan.Edited.ContainsKey((null, fields)))
        {
            var (copy, insert) = copies.Copy(plan.Message.Stored, plan.Message.Beginning.Span, fields);
            plan.Edited[(null, fields)] = copy;
            plan.Bodies.Add(insert);
        }

        return await GetAsync(plan, header, fields);
    }

    private async ValueTask<MailboxCommand.Deliver> GetAsync(FilterPlan plan, SieveHeader? header, string added)
    {
        var message = plan.Message;
        if (header is null && added.Length == 0)
        {
            return message.Stored;
        }

        if (!plan.Edited.TryGetValue((header, added), out var edited))
        {
            // Our Return-Path stays the first field, where it is removed when the message leaves (RFC 5321 §4.4).
            var first = message.Header.Fields is [var path, ..] && path.Is("Return-Path") ? path : null;
            var fields = (header ?? message.Header).Fields.Where(field => field != first && !field.IsOfDelivery)
                .Select(static field => field.Lines);
            edited = await CopyAsync(plan, FieldText.Bytes(first?.Lines + RawText.From(added) + string.Concat(fields)));
            edited = Ascii.IsValid(added) ? edited : edited with { Traits = edited.Traits | MessageTraits.Utf8Header };
            plan.Edited[(header, added)] = edited;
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
