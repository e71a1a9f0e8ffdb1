using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// The other nodes that have a folder of one mailbox open. The mailbox's entity sends them the MODSEQ of each change.
/// Sessions on the entity's own node listen to <see cref="MailboxNotifications"/> instead.
/// </summary>
internal sealed class MailboxSubscribers(MailboxId mailbox, MailboxDependencies dependencies, EntityRelay relay)
{
    /// <summary>How long a node receives notifications after it has subscribed.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Is sent in place of a MODSEQ when a subscription begins. Changes before that moment were not notified, even if
    /// the other node believes that it was subscribed, for example to the mailbox's previous owner.
    /// </summary>
    public static readonly ModSeq NewSubscription = new(-1);

    private ImmutableArray<(NodePeer Node, long Since)> _nodes = [];
    private ModSeq _last;

    public bool IsEmpty => _nodes.IsEmpty;

    public void Subscribe(NodePeer node, WatchMailbox watch)
    {
        var isKnown = _nodes.Any(one => one.Node == node);
        if (!isKnown && !dependencies.Subscriptions.TryAdd())
        {
            relay.Tell(node, new WatchEnded { Mailbox = mailbox.Value, IsFull = true });
            return;
        }

        if (IsEmpty)
        {
            dependencies.Notifications.Add(mailbox, Notify);
        }

        _nodes = _nodes.RemoveAll(one => one.Node == node).Add((node, relay.Time.GetTimestamp()));

        // A renewal repeats the last notification, unless it shows that the node has received it.
        if (!isKnown || !watch.HasNotifiedModseq || watch.NotifiedModseq != _last.Value)
        {
            Notify(node, isKnown ? _last : NewSubscription);
        }
    }

    public void DropExpired() => Drop(since => relay.Time.GetElapsedTime(since) > Lifetime);

    /// <summary>Ends all subscriptions. The nodes then subscribe again, through the region.</summary>
    public void End()
    {
        foreach (var (node, _) in _nodes)
        {
            relay.Tell(node, new WatchEnded { Mailbox = mailbox.Value });
        }

        Drop(static _ => true);
    }

    private void Drop(Func<long, bool> isOver)
    {
        var before = _nodes.Length;
        _nodes = _nodes.RemoveAll(one => isOver(one.Since));
        dependencies.Subscriptions.Add(_nodes.Length - before);
        if (before > 0 && IsEmpty)
        {
            dependencies.Notifications.Remove(mailbox, Notify);
        }
    }

    private void Notify(ModSeq modSeq)
    {
        if (modSeq != MailboxNotifications.Committed)
        {
            _last = modSeq;
            foreach (var (node, _) in _nodes)
            {
                Notify(node, modSeq);
            }
        }
    }

    private void Notify(NodePeer node, ModSeq modSeq) =>
        relay.Tell(node, new MailboxHasChanged { Mailbox = mailbox.Value, Modseq = modSeq.Value });
}
