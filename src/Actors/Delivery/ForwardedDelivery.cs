using System.Collections.Immutable;
using System.Diagnostics;
using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Sends a message, with its body, to the one other node that owns all its mailboxes. The request is addressed to the
/// first mailbox, and Akka's shard region routes it. That node commits it once, whereas the spool would need two
/// commits. This is safe because a body id can be committed only once: if no reply arrives, this node spools the
/// message under the same id, and the store accepts only one of the two commits (invariant I2).
/// </summary>
internal sealed class ForwardedDelivery
{
    private readonly DirectDelivery _direct;
    private readonly EntityRelay _relay;
    private readonly IBodyStore _bodies;
    private readonly IMailboxStore _mailboxes;
    private readonly DeliveryOptions _options;
    private readonly DeliveryMetrics _metrics;

    public ForwardedDelivery(
        DirectDelivery direct, EntityRelay relay, IBodyStore bodies, IMailboxStore mailboxes, DeliveryOptions options,
        DeliveryMetrics metrics)
    {
        _direct = direct;
        _relay = relay;
        _bodies = bodies;
        _mailboxes = mailboxes;
        _options = options;
        _metrics = metrics;
        relay.Answer<DeliverMessage>(OnDeliverAsync);
    }

    /// <summary>
    /// Returns the other node that owns all the mailboxes, or null if there is no such node or the message is too
    /// large.
    /// </summary>
    public NodePeer? OwnerOf(
        StoreOperation.InsertBody body, MailboxCommand.Deliver command, ImmutableArray<MailboxId> mailboxes)
    {
        var requestOctets = body.Head.Length + FilingWire.Write(command).Length;
        if (requestOctets > _options.ForwardedHeadMax || mailboxes.Length > _options.ForwardedMailboxesMax)
        {
            return null;
        }

        NodePeer? commonOwner = null;
        foreach (var mailbox in mailboxes)
        {
            var owner = _relay.Owners.Find(ShardId.Of(mailbox));
            var isSecondOwner = commonOwner is { } earlier && earlier != owner.Peer;
            if (owner.Kind != HomeKind.There || isSecondOwner)
            {
                return null;
            }

            commonOwner = owner.Peer;
        }

        return commonOwner;
    }

    /// <summary>
    /// Sends the message and waits for the reply: for twice the timeout of a direct delivery, and for a slow commit.
    /// Without a reply, <see cref="ForwardEnd.IsUnknown"/> is set.
    /// </summary>
    public ValueTask<ForwardEnd> AskAsync(
        NodePeer owner, StoreOperation.InsertBody body, MailboxCommand.Deliver command,
        ImmutableArray<MailboxId> mailboxes, TimeSpan acknowledgementDelay, ActivityContext parent)
    {
        var forwardSpan = MailSpans.Begin("forward", parent, ActivityKind.Client);
        if (forwardSpan is null)
        {
            return AskAsync(body, command, mailboxes, acknowledgementDelay, span: null);
        }

        return TraceAsync(forwardSpan);

        async ValueTask<ForwardEnd> TraceAsync(Activity span)
        {
            span.SetTag("mailcluster.node", owner.Id.Value);
            var end = await AskAsync(body, command, mailboxes, acknowledgementDelay, span);
            span.End(ErrorOf(end));
            return end;
        }
    }

    private static string? ErrorOf(ForwardEnd end) => end switch
    {
        { IsDelivered: true } => null,
        { IsUnknown: true } => "no answer",
        _ => "returned",
    };

    private async ValueTask<ForwardEnd> AskAsync(
        StoreOperation.InsertBody body, MailboxCommand.Deliver command,
        ImmutableArray<MailboxId> mailboxes, TimeSpan acknowledgementDelay, Activity? span)
    {
        var ask = new DeliverMessage
        {
            Body = body.Body.Value,
            // The region may hold the request after the session has given up and has reused its buffer.
            Head = ByteString.CopyFrom(body.Head.Span),
            Octets = body.Octets,
            Chunks = body.Chunks,
            WireOctets = command.WireOctets,
            Traits = (int)command.Traits,
            TraceParent = span.ForWire(),
            Filings = FilingWire.Write(command),
        };
        foreach (var mailbox in mailboxes)
        {
            ask.Mailboxes.Add(mailbox.Value);
        }

        try
        {
            // The owner gives its mailboxes half of the deadline. The grace is extra time for a slow commit, which this
            // node allows only while it is a cluster member with a lease.
            var deadline = _options.PatienceWithin(acknowledgementDelay) * 2;
            var grace = _relay.HandOffs.IsMember ? _options.CommitPatienceWithin(acknowledgementDelay) : TimeSpan.Zero;
            var reply = await _relay.AskOnceAsync<MessageDelivered>(
                EntityAddress.Of(mailboxes[0]), ask, deadline, isRepeatedAfterMove: true, grace: grace);

            _metrics.Forwarded(reply.Delivered ? ForwardVerdict.Delivered : ForwardVerdict.Returned);
            ImmutableArray<MailboxId> existing = [.. reply.Mailboxes.Select(static mailbox => new MailboxId(mailbox))];
            return new ForwardEnd(reply.Delivered, existing, IsUnknown: false);
        }
        catch (AskFailedException failure)
        {
            // Only these two failures prove that the other node has written nothing.
            var isUnknown = failure.Why is not (AskFailure.NotHere or AskFailure.MailboxFull);
            _metrics.Forwarded(isUnknown ? ForwardVerdict.Unknown : ForwardVerdict.Returned);
            return new ForwardEnd(IsDelivered: false, mailboxes, isUnknown);
        }
    }

    /// <summary>
    /// Checks whether the other node committed the body. Call it after an unknown outcome, when spooling the same body
    /// was refused. Returns null if the store is unavailable.
    /// </summary>
    public async ValueTask<bool?> IsDeliveredAsync(BodyId body)
    {
        try
        {
            return await _bodies.ExistsAsync(body, CancellationToken.None);
        }
        catch (StoreUnavailableException)
        {
            return null;
        }
    }

    /// <summary>
    /// Leaves out the mailboxes that no longer exist, after the other node has committed the message without a reply.
    /// A single mailbox has got the message, because nothing is committed if all are removed.
    /// </summary>
    public async ValueTask<ImmutableArray<MailboxId>> WithoutRemovedAsync(ImmutableArray<MailboxId> mailboxes)
    {
        if (mailboxes.Length == 1)
        {
            return mailboxes;
        }

        var existing = mailboxes;
        try
        {
            foreach (var mailbox in mailboxes)
            {
                if (await _mailboxes.LoadBriefAsync(mailbox, inboxMax: 0, CancellationToken.None) is null)
                {
                    existing = existing.Remove(mailbox);
                }
            }
        }
        catch (StoreUnavailableException)
        {
            // The message is stored, so the transaction must not fail. A bounce could not be written now either.
        }

        return existing;
    }

    /// <summary>Runs on the owning node, and delivers a message that another node has forwarded.</summary>
    private async ValueTask<object> OnDeliverAsync(EntityEnvelope envelope, DeliverMessage deliver)
    {
        ImmutableArray<MailboxId> mailboxes = [.. deliver.Mailboxes.Select(static mailbox => new MailboxId(mailbox))];
        if (!IsValid(deliver, mailboxes))
        {
            throw new AskFailedException(AskFailure.Failed);
        }

        var end = new DirectEnd(CommitOutcome.Refused, mailboxes);
        if (_direct.IsHome(mailboxes))
        {
            var body = new BodyId(deliver.Body);
            var traits = (MessageTraits)deliver.Traits;
            var insert = new StoreOperation.InsertBody(body, deliver.Head.Memory, deliver.Octets, deliver.Chunks);
            var command = new MailboxCommand.Deliver(body, checked((uint)deliver.Octets), deliver.WireOctets, traits)
            {
                Filings = FilingWire.Read(deliver.Filings),
                Fields = FilingWire.ReadFields(deliver.Filings),
            };

            // The sender has allowed twice the timeout of a direct delivery.
            var timeout = envelope.TimeLeft(_relay.Time) / 2;
            var parent = MailSpans.FromWire(deliver.TraceParent);
            end = await _direct.DeliverAsync(insert, command, mailboxes, timeout, parent);
        }

        var answer = new MessageDelivered { Delivered = end.Outcome == CommitOutcome.Committed };
        answer.Mailboxes.AddRange(end.Mailboxes.Select(static mailbox => mailbox.Value));
        return answer;
    }

    /// <summary>
    /// Validates a request from another node. A mailbox that is listed twice would deadlock waiting for itself.
    /// </summary>
    private static bool IsValid(DeliverMessage deliver, ImmutableArray<MailboxId> mailboxes)
    {
        if (mailboxes.IsEmpty || deliver.Octets is < 0 or > uint.MaxValue || deliver.Octets < deliver.Head.Length)
        {
            return false;
        }

        for (var i = 1; i < mailboxes.Length; i++)
        {
            if (mailboxes[i].Value <= mailboxes[i - 1].Value)
            {
                return false;
            }
        }

        return true;
    }
}

/// <summary>The result of forwarding a message to the node that owns its mailboxes.</summary>
/// <param name="IsDelivered">True if the message is durably delivered.</param>
/// <param name="Mailboxes">
/// The mailboxes that still exist. If the message was not delivered, they must get it another way.
/// </param>
/// <param name="IsUnknown">True if the message may have been delivered, or may still be.</param>
internal readonly record struct ForwardEnd(bool IsDelivered, ImmutableArray<MailboxId> Mailboxes, bool IsUnknown)
{
    public bool NeedsSpool => !IsDelivered && !Mailboxes.IsEmpty;
}
