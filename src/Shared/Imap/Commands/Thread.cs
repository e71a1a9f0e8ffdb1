namespace MailCluster.Shared.Imap.Commands;

/// <summary>THREAD. RFC 5256 §3: "THREAD" SP algorithm SP charset SP search-key.</summary>
internal static class Thread
{
    public static readonly ImapCommandSpec Spec =
        new("THREAD", ImapStates.Selected, ImapUpdates.WithoutRemovals, Execute, ExecuteByUid,
            ImapUpdates.WithoutRemovals)
        {
            ReadsView = true,
        };

    /// <summary>The maximum nesting of branches in a response. Deeper branches are omitted.</summary>
    private const int DepthMax = 1000;

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: false);

    private static void ExecuteByUid(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: true);

    private static void Execute(ImapSession session, ref ImapArguments arguments, bool isUid)
    {
        var isRefs = arguments.TryTakeWord("REFS"u8);
        var byReferences = isRefs || arguments.TryTakeWord("REFERENCES"u8);
        if ((!byReferences && !arguments.TryTakeWord("ORDEREDSUBJECT"u8)) || !arguments.TryTakeSpace())
        {
            session.Bad("THREAD takes REFERENCES, REFS or ORDEREDSUBJECT");
            return;
        }

        if (Search.TakeProgram(session, ref arguments) is not var (keys, _))
        {
            return;
        }

        var view = session.Selection!.View;
        var code = Search.ResponseCode(session.Selection);
        session.Ask(new ImapEffect.Thread(keys, view, byReferences) { IsRefs = isRefs }, threads =>
        {
            session.Output.Say(threads.Roots.IsEmpty ? "* THREAD" : "* THREAD ");
            foreach (var root in threads.Roots)
            {
                session.Output.Say("(");
                Write(session, root, 0, index => isUid ? view[index].Uid.Value : (uint)index + 1);
                session.Output.Say(")");
            }

            session.Output.Say("\r\n");
            session.Ok("THREAD completed", code);
        });
    }

    /// <summary>
    /// Writes a thread. A single reply follows its parent directly, and several replies each get parentheses (RFC 5256
    /// §4). Branches beyond the depth limit are omitted.
    /// </summary>
    private static void Write(ImapSession session, ThreadNode node, int depth, Func<int, uint> number)
    {
        var before = "";
        while (true)
        {
            if (node.Place is { } index)
            {
                session.Output.Say($"{before}{number(index)}");
                before = " ";
            }

            if (node.Children.Length != 1)
            {
                break;
            }

            node = node.Children[0];
        }

        session.Output.Say(node.Children.IsEmpty ? "" : before);
        foreach (var child in depth < DepthMax ? node.Children : [])
        {
            session.Output.Say("(");
            Write(session, child, depth + 1, number);
            session.Output.Say(")");
        }
    }
}
