using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Forwards imported messages to the node that owns their mailbox. The request carries the head, and the rest is staged
/// in the shared store first. The importer resends a message that got no reply, and import keys prevent duplicates
/// (invariant I2).
/// </summary>
internal sealed class ForwardedImport
{
    private readonly EntityRelay _relay;
    private readonly DeliveryOptions _options;

    /// <param name="import">
    /// Imports a message into a mailbox that this node owns. Its code up to the first await runs in request order.
    /// </param>
    public ForwardedImport(
        EntityRelay relay, DeliveryOptions options, Func<ImportedMessage, Task<ImportVerdict>> import)
    {
        _relay = relay;
        _options = options;
        relay.Answer<ImportMessage>((_, request) => AnswerAsync(request, import));
    }

    /// <summary>
    /// Sends the request before it returns its task. The result is <see cref="ImportVerdict.Unavailable"/> also if the
    /// outcome is unknown.
    /// </summary>
    public async Task<ImportVerdict> AskAsync(ImportedMessage message)
    {
        var ask = new ImportMessage
        {
            Mailbox = message.Mailbox.Value,
            Key = message.Key,
            Body = message.Body.Value,
            // The region may hold the request after the importer has given up and has reused its buffer.
            Head = ByteString.CopyFrom(message.Head.Span),
            Octets = message.Octets,
            Chunks = message.Chunks,
            WireOctets = message.WireOctets,
            InternalDateMilliseconds = message.Origin.InternalDate.ToUnixTimeMilliseconds(),
            Flags = (uint)message.Origin.Flags,
        };
        if (message.Origin.UniqueId is { } uniqueId)
        {
            ask.UniqueId = uniqueId;
        }

        if (message.Note is { } note)
        {
            ask.Note = note;
        }

        try
        {
            var answer = await _relay.AskOnceAsync<MessageImported>(
                EntityAddress.Of(message.Mailbox), ask, _options.ImportPatience * 2);
            return answer.Outcome switch
            {
                MessageImported.Types.Outcome.Stored => ImportVerdict.Stored,
                MessageImported.Types.Outcome.AlreadyThere => ImportVerdict.AlreadyThere,
                MessageImported.Types.Outcome.UniqueIdTaken => ImportVerdict.UniqueIdTaken,
                _ => ImportVerdict.Unavailable,
            };
        }
        catch (AskFailedException failure)
        {
            return failure.Why == AskFailure.NotHere ? ImportVerdict.NotHere : ImportVerdict.Unavailable;
        }
    }

    private static async ValueTask<object> AnswerAsync(
        ImportMessage request, Func<ImportedMessage, Task<ImportVerdict>> import) => new MessageImported
        {
            Outcome = await import(Read(request) ?? throw new AskFailedException(AskFailure.Failed)) switch
            {
                ImportVerdict.NotHere => throw new AskFailedException(AskFailure.NotHere),
                ImportVerdict.Stored => MessageImported.Types.Outcome.Stored,
                ImportVerdict.AlreadyThere => MessageImported.Types.Outcome.AlreadyThere,
                ImportVerdict.UniqueIdTaken => MessageImported.Types.Outcome.UniqueIdTaken,
                _ => MessageImported.Types.Outcome.Unavailable,
            },
        };

    /// <summary>Returns null for an invalid request, which comes from another version or a bug.</summary>
    private static ImportedMessage? Read(ImportMessage ask)
    {
        var uniqueId = ask.HasUniqueId ? ask.UniqueId : null;
        if (ask.Key.Length == 0 || ask.Octets is < 0 or > uint.MaxValue || ask.Octets < ask.Head.Length
            || ask.Chunks < 0 || ask.InternalDateMilliseconds < DateTimeOffset.MinValue.ToUnixTimeMilliseconds()
            || ask.InternalDateMilliseconds > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            || (uniqueId is not null && !ForeignUniqueId.IsValid(uniqueId)))
        {
            return null;
        }

        var date = DateTimeOffset.FromUnixTimeMilliseconds(ask.InternalDateMilliseconds);
        return new ImportedMessage(
            new MailboxId(ask.Mailbox), ask.Key, new MessageOrigin(date, (MessageAttributes)ask.Flags, uniqueId),
            new BodyId(ask.Body), ask.Head.Memory, (uint)ask.Octets, ask.Chunks, ask.WireOctets)
        {
            Note = ask.HasNote ? ask.Note : null,
        };
    }
}
