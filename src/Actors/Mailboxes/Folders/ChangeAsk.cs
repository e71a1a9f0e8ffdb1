using System.Collections.Immutable;
using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>A request to change a mailbox, which is routed to the node that owns it.</summary>
internal readonly struct ChangeAsk(
    MailboxRegion region, MailboxId mailbox, MailboxChange change, ImmutableArray<StoreOperation.InsertBody> bodies)
    : IShardAsk<MailboxChanged>
{
    /// <summary>The size in bytes of one part of a large change. It is smaller than a frame.</summary>
    public const int PartOctets = 48 * 1024;

    public ShardId Shard => ShardId.Of(mailbox);

    /// <summary>
    /// True if the change is idempotent. Setting flags twice is harmless, but adding a message twice duplicates it
    /// unless it has an import key.
    /// </summary>
    public bool IsRepeatable => change is MailboxChange.SetFlags or MailboxChange.Subscribe or MailboxChange.SeeRecent
        or MailboxChange.Import or MailboxChange.EndImport;

    public ValueTask<MailboxChanged> AskHere(TimeSpan patience) =>
        region.ChangeAsync(mailbox, change, bodies, patience);

    public async ValueTask<MailboxChanged> AskThere(ShardAsks asks, NodePeer home, TimeSpan patience)
    {
        ReadOnlyMemory<byte> octets = ChangeWire.Write(change, bodies).ToByteArray();
        var transfer = octets.Length > PartOctets ? asks.NextNumber() : 0;
        var before = 0;
        while (true)
        {
            var part = octets[before..Math.Min(before + PartOctets, octets.Length)];
            var isMore = before + part.Length < octets.Length;
            var answer = await asks.AskAsync(
                home,
                new Envelope
                {
                    Shard = ShardAsks.NumberOf(Shard),
                    ChangeMailbox = new ChangeMailbox
                    {
                        Mailbox = mailbox.Value,
                        Change = UnsafeByteOperations.UnsafeWrap(part),
                        Transfer = transfer,
                        Before = (uint)before,
                        IsMore = isMore,
                    },
                },
                patience);
            var ended = answer.MailboxChangeEnded ?? throw new AskFailedException(AskFailure.Failed);
            if (!isMore)
            {
                return new(
                    (ChangeOutcome)ended.Outcome, new ModSeq(ended.Modseq), new UidValidity(ended.UidValidity),
                    new Uid(ended.FirstUid));
            }

            before += part.Length;
        }
    }
}
