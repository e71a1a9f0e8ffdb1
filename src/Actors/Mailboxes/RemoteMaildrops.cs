using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Opens maildrops in a cluster. The sessions on this node share one request to another node per mailbox at a time. A
/// session that arrives during a request waits for the next one, so it misses no earlier write. Snapshots are cached
/// by weak reference: while any session holds the current one, the mailbox's owner does not send it again.
/// </summary>
internal sealed class RemoteMaildrops
{
    private readonly Lock _gate = new();
    private readonly Dictionary<MailboxId, Opening> _openings = [];
    private readonly BoundedCache<MailboxId, Held> _held;
    private readonly MailboxRegion _region;
    private readonly EntityRelay _relay;
    private readonly MaildropLinkOptions _options;
    private readonly MaildropMetrics _metrics;

    public RemoteMaildrops(MailboxRegion region, MaildropLinkOptions options, MaildropMetrics metrics)
    {
        _region = region;
        _relay = region.Relay!;
        _options = options;
        _metrics = metrics;
        _held = new(options.KnownMax, TimeSpan.FromDays(1), _relay.Time);
    }

    public async ValueTask<MaildropSnapshot?> OpenAsync(MailboxId mailbox, TimeSpan deadline)
    {
        if (_region.IsHome(mailbox))
        {
            return await FetchAsync(mailbox, deadline);
        }

        var reply = new Question<MailboxProtocol.Snapshot>(_relay.System);
        Opening? newOpening = null;
        lock (_gate)
        {
            if (_openings.TryGetValue(mailbox, out var opening))
            {
                opening.Next.Add(reply);
            }
            else
            {
                newOpening = new Opening();
                newOpening.Next.Add(reply);
                _openings.Add(mailbox, newOpening);
            }
        }

        if (newOpening is not null)
        {
            _ = OpenAllAsync(mailbox, newOpening);
        }

        // The relay may extend the shared request's deadline. This wait is extended too, so that it lasts as long.
        var extension = _relay.HandOffs.IsMember ? _relay.HandOffs.Timeout : TimeSpan.Zero;
        var snapshot = await reply.UntilAsync(deadline + extension);
        return snapshot.Maildrop;
    }

    /// <summary>Requests the snapshot from the mailbox's actor, and does so again if its stream breaks.</summary>
    private async ValueTask<MaildropSnapshot?> FetchAsync(MailboxId mailbox, TimeSpan deadline)
    {
        var since = _relay.Time.GetTimestamp();
        while (true)
        {
            var known = _held.TryGet(mailbox, out var held) ? held.Snapshot : null;
            var reader = new MaildropPartReader();
            var request = new MailboxProtocol.TakeSnapshot(known?.Generation);
            var timeLeft = deadline - _relay.Time.GetElapsedTime(since);
            var reply = await _region.AskAsync<MailboxProtocol.ISnapshotReply>(
                mailbox, request, timeLeft, isRepeatable: true);
            switch (reply)
            {
                case MailboxProtocol.Snapshot local:
                    return local.Maildrop;
                case MailboxProtocol.SnapshotUnchanged same when same.Generation == known?.Generation:
                    _metrics.Same();
                    return known;
                case MailboxProtocol.SnapshotBytes whole:
                    reader.Expect(whole.Messages);
                    _metrics.Whole();
                    if (!reader.TryRead(whole.Entries.Span) || reader.Count != whole.Messages)
                    {
                        throw new AskFailedException(AskFailure.Failed);
                    }

                    return Hold(reader.ToSnapshot(mailbox, whole.Generation));
                case MailboxProtocol.SnapshotStream stream:
                    if (!await TryReadAsync(stream, reader))
                    {
                        continue;
                    }

                    _metrics.Received(stream.Messages);
                    return Hold(reader.ToSnapshot(mailbox, stream.Generation));
                default:
                    throw new AskFailedException(AskFailure.Failed);
            }
        }
    }

    private async Task<bool> TryReadAsync(MailboxProtocol.SnapshotStream stream, MaildropPartReader reader)
    {
        reader.Expect(stream.Messages);
        try
        {
            // The timeout is short enough to leave time for another attempt at the mailbox's next owner.
            var isValid = await stream.Parts.Source
                .WithAttributes(StreamRefAttributes.CreateBufferCapacity(_options.PartsAhead))
                .IdleTimeout(_options.StreamPatience / 4)
                .RunAggregate(
                    true, (valid, part) => valid && reader.TryRead(part.Part.Span), _relay.Transport.Materializer);
            return isValid && reader.Count == stream.Messages;
        }
        catch (Exception)
        {
            // The sender has died or is unreachable, or the cluster's actor system has stopped.
            return false;
        }
    }

    private MaildropSnapshot Hold(MaildropSnapshot snapshot)
    {
        _held.Set(snapshot.Mailbox, new Held(snapshot, NodeSetup.Of(_relay.System).IsSimulated), _held.Version);
        return snapshot;
    }

    private static void RefuseAll(List<IActorRef> waiting, AskFailure why)
    {
        foreach (var asker in waiting)
        {
            asker.Refuse(why);
        }
    }

    /// <summary>Fetches one snapshot for all waiting sessions, and repeats that until none is waiting.</summary>
    private async Task OpenAllAsync(MailboxId mailbox, Opening opening)
    {
        while (true)
        {
            List<IActorRef> waiting;
            lock (_gate)
            {
                if (opening.Next.Count == 0)
                {
                    _openings.Remove(mailbox);
                    return;
                }

                waiting = opening.Next;
                opening.Next = [];
            }

            try
            {
                var snapshot = await FetchAsync(mailbox, _region.Options.OpenDeadline);
                foreach (var asker in waiting)
                {
                    asker.Answer(new MailboxProtocol.Snapshot(snapshot));
                }
            }
            catch (AskFailedException failure)
            {
                RefuseAll(waiting, failure.Why);
            }
            catch (Exception failure)
            {
                // The waiting sessions must get a reply, whatever the failure is.
                MailboxLog.OpeningFailed(_relay.Log, mailbox.Value, failure);
                RefuseAll(waiting, AskFailure.Failed);
            }
        }
    }

    /// <summary>The sessions waiting for the next request. The request in progress has its own list.</summary>
    private sealed class Opening
    {
        public List<IActorRef> Next { get; set; } = [];
    }

    /// <summary>
    /// A weak reference to a snapshot that sessions keep alive. In simulations it is strong, because a run must be
    /// repeatable and cannot depend on garbage collection.
    /// </summary>
    private sealed class Held(MaildropSnapshot snapshot, bool isKept)
    {
        private readonly MaildropSnapshot? _kept = isKept ? snapshot : null;
        private readonly WeakReference<MaildropSnapshot> _snapshot = new(snapshot);

        public MaildropSnapshot? Snapshot => _kept ?? (_snapshot.TryGetTarget(out var alive) ? alive : null);
    }
}
