using System.Collections.Concurrent;
using Akka.Actor;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using Envelope = MailCluster.Actors.Cluster.Wire.Envelope;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Opens maildrops that other nodes own. The sessions on this node share one request per mailbox at a time. A session
/// that arrives during a request waits for the next one, so it misses no earlier write. The sessions own the snapshots,
/// and one that a session still holds is not transferred again.
/// </summary>
internal sealed class RemoteMaildrops
{
    private readonly Lock _gate = new();
    private readonly Dictionary<MailboxId, Opening> _openings = [];
    private readonly ConcurrentDictionary<ulong, IncomingMaildrop> _incoming = new();
    private readonly BoundedCache<MailboxId, Held> _held;
    private readonly MailboxRegion _region;
    private readonly ShardAsks _asks;
    private readonly MaildropLinkOptions _options;
    private readonly MaildropMetrics _metrics;

    public RemoteMaildrops(
        MailboxRegion region, ShardAsks asks, MaildropLinkOptions options, MaildropMetrics metrics)
    {
        _region = region;
        _asks = asks;
        _options = options;
        _metrics = metrics;
        _held = new(options.KnownMax, TimeSpan.FromDays(1), asks.Time);
        asks.Handle(Envelope.BodyOneofCase.MaildropPart, OnPart);
        asks.LinkDown += OnLinkDown;
    }

    public async ValueTask<MaildropSnapshot?> OpenAsync(MailboxId mailbox, TimeSpan deadline)
    {
        var end = new Question<MailboxProtocol.Snapshot>(_asks.System);
        Opening? begun = null;
        lock (_gate)
        {
            if (_openings.TryGetValue(mailbox, out var opening))
            {
                opening.Next.Add(end);
            }
            else
            {
                begun = new Opening();
                begun.Next.Add(end);
                _openings.Add(mailbox, begun);
            }
        }

        if (begun is not null)
        {
            _ = OpenAllAsync(mailbox, begun);
        }

        return (await end.UntilAsync(deadline)).Maildrop;
    }

    /// <summary>
    /// Fetches a snapshot from the given node, without retrying. Nothing is transferred if a session on this node still
    /// holds that generation.
    /// </summary>
    public async ValueTask<MaildropSnapshot?> FetchAsync(MailboxId mailbox, NodePeer home, TimeSpan patience)
    {
        var since = _asks.Time.GetTimestamp();
        var known = _held.TryGet(mailbox, out var held) ? held.Snapshot : null;
        var end = new Question<bool>(_asks.System);
        var incoming = new IncomingMaildrop(_asks.NextNumber(), home, end);
        _incoming[incoming.Stream] = incoming;
        var isOver = false;
        try
        {
            var opened = await AskAsync(mailbox, home, known, incoming.Stream, patience);
            if (opened.Outcome != MaildropOpened.Types.Outcome.Stream)
            {
                isOver = true;
                return Opened(mailbox, opened, known);
            }

            incoming.Expect(checked((int)opened.Messages));
            await end.UntilAsync(patience - _asks.Time.GetElapsedTime(since));
            isOver = true;
            _metrics.Received(opened.Messages);
            return Hold(incoming.Reader.ToSnapshot(mailbox, opened.Generation));
        }
        finally
        {
            _incoming.TryRemove(incoming.Stream, out _);
            if (!isOver)
            {
                // Cancel the stream, which may have started but no longer has a reader.
                end.Refuse(AskFailure.Interrupted);
                Credit(home, incoming.Stream, 0);
            }
        }
    }

    private async Task<MaildropOpened> AskAsync(
        MailboxId mailbox, NodePeer home, MaildropSnapshot? known, ulong stream, TimeSpan patience)
    {
        var open = new OpenMaildrop
        {
            Mailbox = mailbox.Value, Stream = stream, Parts = (uint)_options.PartsAhead,
        };
        if (known is not null)
        {
            open.Generation = known.Generation;
        }

        try
        {
            var answer = await _asks.AskAsync(
                home,
                new Envelope { Shard = ShardAsks.NumberOf(ShardId.Of(mailbox)), OpenMaildrop = open },
                patience);
            return answer.MaildropOpened ?? throw new AskFailedException(AskFailure.Failed);
        }
        catch (AskFailedException failure) when (failure.Why == AskFailure.MailboxFull)
        {
            // The owner is at its stream limit and did nothing. NotHere makes the caller retry shortly.
            throw new AskFailedException(AskFailure.NotHere);
        }
    }

    private MaildropSnapshot? Opened(MailboxId mailbox, MaildropOpened opened, MaildropSnapshot? known)
    {
        switch (opened.Outcome)
        {
            case MaildropOpened.Types.Outcome.NoSuchMailbox:
                return null;
            case MaildropOpened.Types.Outcome.Same when known?.Generation == opened.Generation:
                _metrics.Same();
                return known;
            case MaildropOpened.Types.Outcome.Whole:
                var reader = new MaildropPartReader();
                reader.Expect(checked((int)opened.Messages));
                if (reader.TryRead(opened.Part.Span) && reader.Count == opened.Messages)
                {
                    _metrics.Whole();
                    return Hold(reader.ToSnapshot(mailbox, opened.Generation));
                }

                break;
        }

        throw new AskFailedException(AskFailure.Failed);
    }

    private MaildropSnapshot Hold(MaildropSnapshot snapshot)
    {
        _held.Set(snapshot.Mailbox, new Held(snapshot, NodeSetup.Of(_asks.System).IsSimulated), _held.Version);
        return snapshot;
    }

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
                var snapshot = await _asks.RouteAsync<OpenAsk, MaildropSnapshot?>(
                    new OpenAsk(_region, this, mailbox), _region.Options.OpenDeadline);
                waiting.ForEach(asker => asker.Answer(new MailboxProtocol.Snapshot(snapshot)));
            }
            catch (AskFailedException failure)
            {
                waiting.ForEach(asker => asker.Refuse(failure.Why));
            }
            catch (Exception failure)
            {
                // The waiting sessions must get a reply, whatever the failure is.
                MailboxLog.OpeningFailed(_asks.Log, mailbox.Value, failure);
                waiting.ForEach(asker => asker.Refuse(AskFailure.Failed));
            }
        }
    }

    private void OnPart(RemoteAsk tell)
    {
        var part = tell.Envelope.MaildropPart;
        if (!_incoming.TryGetValue(part.Stream, out var incoming) || incoming.Home != tell.From)
        {
            return;
        }

        var parts = incoming.Add(part.Part.Span);
        var step = Math.Max(_options.PartsAhead / 2, 1);
        if (parts > 0 && parts % step == 0)
        {
            Credit(tell.From, part.Stream, (uint)step);
        }
    }

    private void Credit(NodePeer home, ulong stream, uint parts) => _asks.Tell(
        home, new Envelope { MaildropCredit = new MaildropCredit { Stream = stream, Parts = parts } });

    private void OnLinkDown(NodePeer peer)
    {
        foreach (var incoming in _incoming.Values.Where(incoming => incoming.Home == peer)
            .OrderBy(incoming => incoming.Stream))
        {
            incoming.Fail();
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
