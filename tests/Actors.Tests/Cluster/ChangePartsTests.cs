using Google.Protobuf;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;
using ChangeMailbox = MailCluster.Actors.Cluster.Wire.ChangeMailbox;

namespace MailCluster.Actors.Tests.Cluster;

public sealed class ChangePartsTests
{
    [Fact]
    public void A_copy_of_200_000_messages_with_keywords_reaches_the_owner_of_the_mailbox()
    {
        var message = new PutMessage(
            new BodyId(1L << 40), 75_000, 76_000, default, 1_800_000_000_000, MessageAttributes.Seen,
            ["$NotJunk", "$Forwarded"]);
        var copy = new MailboxChange.Put(new FolderId(2), [.. Enumerable.Repeat(message, 200_000)]);
        var sent = ChangeWire.Write(copy, []).ToByteArray();

        var (parts, before, whole) = (new ChangeParts(), 0, ReadOnlyMemory<byte>.Empty);
        foreach (var octets in sent.Chunk(ClusterChanges.PartOctets))
        {
            var part = new ChangeMailbox
            {
                Change = ByteString.CopyFrom(octets),
                Transfer = 1,
                Before = (uint)before,
                IsMore = before + octets.Length < sent.Length,
            };
            Assert.True(parts.TryTake(default, part, out whole));
            before += octets.Length;
        }

        Assert.True(whole.Span.SequenceEqual(sent));
    }
}
