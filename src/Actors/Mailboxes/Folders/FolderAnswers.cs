using System.Collections.Concurrent;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Handles requests from IMAP sessions on other nodes for mailboxes that this node owns, and sends those nodes change
/// notifications.
/// </summary>
internal sealed class FolderAnswers
{
    /// <summary>How long a node receives notifications for a mailbox after it has subscribed.</summary>
    public static readonly TimeSpan WatchFor = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Is sent in place of a MODSEQ when a subscription begins. Changes before that moment were not notified, even if
    /// the other node believes that it was subscribed, for example to the mailbox's previous owner.
    /// </summary>
    public static readonly ModSeq NewSubscription = new(-1);

    /// <summary>
    /// The maximum number of subscriptions. Beyond it, other nodes get no notifications and query the store instead.
    /// </summary>
    private const int WatchesMost = 100_000;

    private readonly ConcurrentDictionary<(NodePeer Peer, MailboxId Mailbox), Watch> _watches = new();
    private readonly ChangeParts _parts = new();
    private readonly MailboxRegion _region;
    private readonly ShardAsks _asks;
    private long _swept;

    public FolderAnswers(MailboxRegion region, ShardAsks asks)
    {
        _region = region;
        _asks = asks;
        _swept = asks.Time.GetTimestamp();
        asks.HandleAsync(Envelope.BodyOneofCase.ChangeMailbox, ChangeAsync);
        asks.Handle(Envelope.BodyOneofCase.WatchMailbox, OnWatch);
        asks.LinkDown += OnLinkDown;
    }

    private async ValueTask ChangeAsync(RemoteAsk ask)
    {
        var part = ask.Envelope.ChangeMailbox;
        if (!_parts.TryTake(ask.From, part, out var whole))
        {
            ask.Fail(AskFailure.Interrupted);
        }
        else if (part.IsMore)
        {
            ask.Answer(new Envelope { MailboxChangeEnded = new MailboxChangeEnded() });
        }
        else if (ChangeWire.Read(FolderChange.Parser.ParseFrom(whole.Span)) is var (change, bodies))
        {
            var changed = await _region.ChangeAsync(new MailboxId(part.Mailbox), change, bodies, ask.Patience);
            ask.Answer(new Envelope
            {
                MailboxChangeEnded = new MailboxChangeEnded
                {
                    Outcome = (uint)changed.Outcome,
                    Modseq = changed.ModSeq.Value,
                    UidValidity = changed.UidValidity.Value,
                    FirstUid = changed.FirstUid.Value,
                },
            });
        }
        else
        {
            ask.Fail(AskFailure.Failed);
        }
    }

    private void OnWatch(RemoteAsk tell)
    {
        var mailbox = new MailboxId(tell.Envelope.WatchMailbox.Mailbox);
        Sweep();
        if (!_region.IsHome(mailbox) || _watches.Count >= WatchesMost)
        {
            return;
        }

        var key = (tell.From, mailbox);
        if (_watches.TryGetValue(key, out var known))
        {
            known.Since = _asks.Time.GetTimestamp();
        }
        else
        {
            var watch = new Watch(modSeq => Tell(tell.From, mailbox, modSeq)) { Since = _asks.Time.GetTimestamp() };
            if (_watches.TryAdd(key, watch))
            {
                _region.News.Add(mailbox, watch.Told);
            }
        }

        // Repeat the last notification, which may have been dropped because the link's queue was full.
        Tell(tell.From, mailbox, known?.Last ?? NewSubscription);
    }

    private void Tell(NodePeer peer, MailboxId mailbox, ModSeq modSeq) => _asks.Tell(
        peer,
        new Envelope
        {
            MailboxHasChanged = new MailboxHasChanged { Mailbox = mailbox.Value, Modseq = modSeq.Value },
        });

    private void Sweep()
    {
        var last = Volatile.Read(ref _swept);
        if (_asks.Time.GetElapsedTime(last) < WatchFor
            || Interlocked.CompareExchange(ref _swept, _asks.Time.GetTimestamp(), last) != last)
        {
            return;
        }

        foreach (var (key, watch) in _watches)
        {
            if (_asks.Time.GetElapsedTime(watch.Since) > WatchFor)
            {
                End(key);
            }
        }
    }

    private void OnLinkDown(NodePeer peer)
    {
        _parts.Drop(peer);
        foreach (var key in _watches.Keys.Where(key => key.Peer == peer))
        {
            End(key);
        }
    }

    private void End((NodePeer Peer, MailboxId Mailbox) key)
    {
        if (_watches.TryRemove(key, out var watch))
        {
            _region.News.Remove(key.Mailbox, watch.Told);
        }
    }

    private sealed class Watch(Action<ModSeq> send)
    {
        private long _since;
        private long _last;

        public ModSeq Last => new(Volatile.Read(ref _last));

        public long Since
        {
            get => Volatile.Read(ref _since);
            set => Volatile.Write(ref _since, value);
        }

        public void Told(ModSeq modSeq)
        {
            if (modSeq != MailboxNotifications.Committed)
            {
                Volatile.Write(ref _last, modSeq.Value);
                send(modSeq);
            }
        }
    }
}
