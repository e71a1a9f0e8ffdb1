using System.Collections.Immutable;

namespace MailCluster.Shared.Imap;

/// <summary>The properties of a message that THREAD uses.</summary>
/// <param name="Place">The message's index in the folder view.</param>
/// <param name="Sent">The sent date in Unix milliseconds (RFC 5256 §2.2).</param>
/// <param name="Subject">The base subject, normalized by <see cref="SortText"/>.</param>
/// <param name="References">The Message-IDs of the message's ancestors, with its parent last.</param>
public sealed record ThreadedMessage(
    int Place, long Sent, string Subject, bool IsReply, string? Id, ImmutableArray<string> References);

/// <summary>The algorithms of THREAD; the steps are those of RFC 5256 §3.</summary>
public static class Conversations
{
    /// <summary>The depth limit, at which a thread is split. It bounds recursion and loop detection.</summary>
    public const int LevelsMost = 500;

    /// <summary>ORDEREDSUBJECT: the first message with a subject is the parent of all others with it.</summary>
    public static ImmutableArray<ThreadNode> BySubject(IEnumerable<ThreadedMessage> messages) =>
    [
        .. messages.OrderBy(static message => (message.Sent, message.Place))
            .GroupBy(static message => message.Subject, static message => message.Place, StringComparer.Ordinal)
            .Select(static places => new ThreadNode(
                places.First(), [.. places.Skip(1).Select(static index => new ThreadNode(index, []))])),
    ];

    /// <param name="messages">The messages in the order of the folder view.</param>
    public static ImmutableArray<ThreadNode> ByReferences(IEnumerable<ThreadedMessage> messages) =>
        Sorted(JoinSubjects(Roots(messages).OrderBy(static node => node.Order)));

    /// <summary>
    /// REFS, which no RFC defines. As in Dovecot, it is REFERENCES without step 5, and threads are ordered by their
    /// latest message.
    /// </summary>
    internal static ImmutableArray<ThreadNode> ByRefs(IEnumerable<ThreadedMessage> messages) =>
    [
        .. Roots(messages).OrderBy(static root => (root.Latest, root.First.Place))
            .Select(static root => new ThreadNode(root.Message?.Place, Sorted(root.Children))),
    ];

    /// <summary>Steps 1 to 3: returns the roots of the threads that the references form.</summary>
    private static IEnumerable<Node> Roots(IEnumerable<ThreadedMessage> messages)
    {
        var nodes = Link(messages);
        foreach (var node in nodes.Where(static node => node.Message is not null))
        {
            // Step 3: placeholders for missing messages are kept only at the root.
            var parent = node.Parent;
            while (parent is { Message: null, Parent: not null })
            {
                parent = parent.Parent;
            }

            parent?.Children.Add(node);
        }

        return nodes.Where(static node => node is { Parent: null } and not { Message: null, Children: [] })
            .Select(static node => node is { Message: null, Children: [var only] } ? only : node);
    }

    /// <summary>
    /// Step 1: creates a node for each message and each referenced Message-ID, and links it to its parent.
    /// </summary>
    private static List<Node> Link(IEnumerable<ThreadedMessage> messages)
    {
        var (named, unnamed) = (new Dictionary<string, Node>(StringComparer.Ordinal), new List<Node>());
        foreach (var message in messages)
        {
            if (message.Id is null || Find(message.Id) is not { Message: null } own)
            {
                unnamed.Add(own = new());
            }

            Node? before = null;
            foreach (var node in message.References.Select(Find))
            {
                if (node.Parent is null)
                {
                    node.PutBelow(before);
                }

                before = node;
            }

            own.Message = message;
            own.PutBelow(before);
        }

        return [.. named.Values, .. unnamed];

        Node Find(string id) => named.TryGetValue(id, out var node) ? node : named[id] = new();
    }

    /// <summary>Step 5: merges threads that have the same subject.</summary>
    private static IEnumerable<Node> JoinSubjects(IEnumerable<Node> roots) =>
        roots.GroupBy(static root => root.First.Subject, StringComparer.Ordinal)
            .SelectMany(static same => same.Key.Length == 0 ? same.AsEnumerable() : [Join([.. same])]);

    private static Node Join(List<Node> roots)
    {
        var top = roots.Find(static root => root.Message is null)
            ?? roots.Find(static root => !root.Message!.IsReply) ?? roots[0];
        roots.Remove(top);
        foreach (var root in roots)
        {
            if (root.Message is null)
            {
                top.Children.AddRange(root.Children);
            }
            else if (top.Message is null || (root.Message.IsReply && !top.Message.IsReply))
            {
                top.Children.Add(root);
            }
            else
            {
                top = new() { Children = { top, root } };
            }
        }

        return top;
    }

    /// <summary>Step 6: sorts siblings by date.</summary>
    private static ImmutableArray<ThreadNode> Sorted(IEnumerable<Node> siblings)
    {
        var sorted = ImmutableArray.CreateBuilder<ThreadNode>();
        foreach (var node in siblings.OrderBy(static node => node.Order))
        {
            sorted.Add(new(node.Message?.Place, node.Children.Count == 0 ? [] : Sorted(node.Children)));
        }

        return sorted.DrainToImmutable();
    }

    private sealed class Node
    {
        /// <summary>The greatest height that this node's subtree has had.</summary>
        private int _height;

        /// <summary>Null for a placeholder: a message that is referenced but missing.</summary>
        public ThreadedMessage? Message { get; set; }

        public Node? Parent { get; private set; }

        public List<Node> Children { get; } = [];

        /// <summary>The node's message. A placeholder is represented by its earliest child.</summary>
        public ThreadedMessage First => Message ?? Children.MinBy(static child => child.Order)!.First;

        /// <summary>The latest sent date in this node's subtree.</summary>
        public long Latest =>
            Children.Select(static child => child.Latest).Append(Message?.Sent ?? long.MinValue).Max();

        public (long Sent, int Place) Order => (First.Sent, First.Place);

        /// <summary>
        /// Sets the parent. The node gets none if the link would create a loop or exceed the depth limit.
        /// </summary>
        public void PutBelow(Node? parent)
        {
            Parent = null;
            var height = _height;
            for (var above = parent; above is not null; above = above.Parent)
            {
                if (above == this || ++height >= LevelsMost)
                {
                    return;
                }
            }

            Parent = parent;
            for (var node = this; node.Parent is { } above && above._height <= node._height; node = above)
            {
                above._height = node._height + 1;
            }
        }
    }
}
