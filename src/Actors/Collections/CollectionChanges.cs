using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Shards;
using MailCluster.Shared;

namespace MailCluster.Actors.Collections;

/// <summary>
/// Sends changes of calendars and address books to the mailbox's actor, on whichever node it runs. A result that is
/// done has been committed.
/// </summary>
internal sealed class CollectionChanges(MailboxRegion region)
{
    public ValueTask<CollectionResult> ApplyAsync(MailboxId mailbox, params CollectionWrite[] writes) =>
        ApplyAsync(mailbox, new CollectionChange([.. writes]));

    public async ValueTask<CollectionResult> ApplyAsync(MailboxId mailbox, CollectionChange change)
    {
        var deadline = region.Options.DeleteDeadline;
        try
        {
            return region.Writes is { } writes
                ? await writes.RunAsync(
                    write => SendAsync(writes.Relay, mailbox, change, deadline, write), static result => result.IsDone,
                    static receipt => CollectionWire.Read(CollectionReply.Parser.ParseFrom(receipt)))
                : await region.AskAsync<CollectionResult>(mailbox, change, deadline, isRepeatable: false);
        }
        catch (AskFailedException)
        {
            return new(CollectionOutcome.Unavailable);
        }
    }

    /// <summary>Moves an item within a mailbox in one commit, unless it has changed since it was read.</summary>
    /// <param name="item">The item with its data.</param>
    /// <param name="replaced">The item that the caller found at the destination and wants to overwrite, if any.</param>
    /// <returns>The last entry of <see cref="CollectionResult.Written"/> describes the moved item.</returns>
    public ValueTask<CollectionResult> MoveAsync(
        CollectionItem item, Collection to, string name, CollectionItem? replaced = null)
    {
        var leave = new CollectionWrite.Delete(item.Collection, item.Name, ItemCondition.Unchanged(item));
        var arrive = new CollectionWrite.Put(to.Id, name, item.Data!, item.Index)
        {
            Condition = ItemCondition.Absent,
            ScheduleTag = item.ScheduleTag is null ? ScheduleTagChange.None : ScheduleTagChange.Renew,
            Properties = item.Properties,
        };
        return replaced is null
            ? ApplyAsync(to.Mailbox, leave, arrive)
            : ApplyAsync(
                to.Mailbox, leave, new CollectionWrite.Delete(to.Id, name, ItemCondition.Unchanged(replaced)), arrive);
    }

    /// <summary>Starts again if the mailbox has moved between two parts, so that its new owner lacks some.</summary>
    private static async ValueTask<CollectionResult> SendAsync(
        EntityRelay relay, MailboxId mailbox, CollectionChange change, TimeSpan deadline, KeyedWrite? write)
    {
        var (since, octets) = (relay.Time.GetTimestamp(), CollectionWire.Write(change).ToByteArray());
        for (var attempt = 1; ; attempt++)
        {
            var left = deadline - relay.Time.GetElapsedTime(since);
            var reply = await SendPartsAsync(relay, mailbox, octets, left, write);
            if (reply.Outcome != CollectionOutcome.Unavailable || octets.Length <= ClusterChanges.PartOctets
                || attempt == ClusterChanges.TransfersMax)
            {
                return reply;
            }
        }
    }

    /// <summary>Akka drops a message that exceeds its frame size, so a large change is sent in parts.</summary>
    private static async ValueTask<CollectionResult> SendPartsAsync(
        EntityRelay relay, MailboxId mailbox, ReadOnlyMemory<byte> octets, TimeSpan deadline, KeyedWrite? write)
    {
        var since = relay.Time.GetTimestamp();
        var transfer = octets.Length > ClusterChanges.PartOctets ? relay.Pending.NextNumber() : 0;
        for (var before = 0; ; before += ClusterChanges.PartOctets)
        {
            var length = Math.Min(ClusterChanges.PartOctets, octets.Length - before);
            var part = new ChangeMailbox
            {
                Mailbox = mailbox.Value,
                Change = UnsafeByteOperations.UnsafeWrap(octets.Slice(before, length)),
                Transfer = transfer,
                Before = (uint)before,
                IsMore = before + length < octets.Length,
            };
            var reply = await relay.AskAsync<CollectionResult>(
                EntityAddress.Of(mailbox), new CollectionPart { Part = part },
                deadline - relay.Time.GetElapsedTime(since), isRepeatable: part.IsMore, part.IsMore ? null : write);
            if (!part.IsMore || !reply.IsDone)
            {
                return reply;
            }
        }
    }
}
