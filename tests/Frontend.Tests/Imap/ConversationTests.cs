using System.Collections.Immutable;
using System.Text;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Frontend.Tests.Imap;

/// <summary>Tests THREAD=REFERENCES (RFC 5256 §3) with realistic and malicious headers.</summary>
public sealed class ConversationTests
{
    [Fact]
    public void Replies_are_threaded_under_their_parent_even_if_they_arrived_first()
    {
        var roots = Thread([Message(0, "c", "<a> <b>"), Message(1, "b", "<a>"), Message(2, "a"), Message(3, "z")]);
        Assert.Equal([2, 3], roots.Select(root => root.Place!.Value).Order());
        var answer = Assert.Single(roots.Single(root => root.Place == 2).Children);
        Assert.Equal((1, 0), (answer.Place, Assert.Single(answer.Children).Place));
    }

    [Fact]
    public void In_Reply_To_counts_where_there_are_no_references()
    {
        var answer = MessageOrder.Summary(
            Stored(1), 1, new(Encoding.ASCII.GetBytes("Message-ID: <b@x>\r\nIn-Reply-To: <a@x>\r\nSubject: other\r\n\r\n")));
        var root = Assert.Single(Thread([Message(0, "a"), answer]));
        Assert.Equal((0, 1), (root.Place, Assert.Single(root.Children).Place));
    }

    [Fact]
    public void A_message_that_names_a_hundred_thousand_others_is_threaded()
    {
        var references = string.Join(' ', Enumerable.Range(0, 100_000).Select(number => $"<{number}@x>"));
        Assert.Equal(0, Assert.Single(Thread([Message(0, "a", references)])).Place);
    }

    /// <param name="step">The offset of the message that each message replies to. 1 is the next message.</param>
    /// <param name="isCircle">Whether the references form a cycle.</param>
    [Theory]
    [InlineData(1, false)]
    [InlineData(-1, false)]
    [InlineData(1, true)]
    [InlineData(-1, true)]
    [Trait("Tier", "full")]
    public void A_conversation_of_fifty_thousand_levels_keeps_all_messages_and_a_bounded_depth(int step, bool isCircle)
    {
        const int Count = 50_000;
        var roots = Thread([.. Enumerable.Range(0, Count).Select(
            place => Message(
                place, $"{place}",
                isCircle || place + step is >= 0 and < Count ? $"<{(place + step + Count) % Count}@x>" : ""))]);
        var waiting = new Stack<(ThreadNode Node, int Level)>(roots.Select(root => (root, 1)));
        var (places, deepest) = (new HashSet<int>(), 0);
        while (waiting.TryPop(out var next))
        {
            deepest = Math.Max(deepest, next.Level);
            if (next.Node.Place is { } place)
            {
                Assert.True(places.Add(place));
            }

            foreach (var child in next.Node.Children)
            {
                waiting.Push((child, next.Level + 1));
            }
        }

        Assert.Equal(Count, places.Count);
        Assert.InRange(deepest, 100, Conversations.LevelsMost + 2);
    }

    private static ImmutableArray<ThreadNode> Thread(List<ThreadedMessage> messages) =>
        Conversations.ByReferences(messages);

    private static ThreadedMessage Message(int place, string id, string references = "")
    {
        references = references.Replace("<a>", "<a@x>", StringComparison.Ordinal)
            .Replace("<b>", "<b@x>", StringComparison.Ordinal);
        return MessageOrder.Summary(Stored(place), place, new(Encoding.ASCII.GetBytes(
            $"Message-ID: <{id}@x>\r\nSubject: subject {place}\r\nReferences: {references}\r\n\r\n")));
    }

    private static FolderMessage Stored(int place) => new(
        new MessageNumber(place + 1), new Uid((uint)place + 1), new ModSeq(1), new BodyId(place + 1), 100, 100, 0,
        default, default, 0);
}
