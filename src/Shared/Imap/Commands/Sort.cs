using System.Collections.Immutable;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>SORT. RFC 5256 §3: "SORT" SP "(" sort-key *(SP sort-key) ")" SP charset SP search-key.</summary>
internal static class Sort
{
    public static readonly ImapCommandSpec Spec =
        new("SORT", ImapStates.Selected, ImapUpdates.WithoutRemovals, Execute, ExecuteByUid,
            ImapUpdates.WithoutRemovals)
        {
            ReadsView = true,
        };

    private static void Execute(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: false);

    private static void ExecuteByUid(ImapSession session, ref ImapArguments arguments) =>
        Execute(session, ref arguments, isUid: true);

    private static void Execute(ImapSession session, ref ImapArguments arguments, bool isUid)
    {
        if (TryTakeOrder(ref arguments) is not { } order || !arguments.TryTakeSpace())
        {
            session.Bad("SORT takes a list of keys");
            return;
        }

        if (Search.TakeProgram(session, ref arguments) is not var (keys, asksModSeq))
        {
            return;
        }

        var view = session.Selection!.View;
        session.Ask(new ImapEffect.Sort(keys, view, order), found =>
        {
            session.Output.Say("* SORT");
            foreach (var index in found.Places)
            {
                session.Output.Say($" {(isUid ? view[index].Uid.Value : (uint)index + 1)}");
            }

            // If the search used MODSEQ, the response includes the highest one (RFC 7162 §3.1.9).
            session.Output.Say(asksModSeq && !found.Places.IsEmpty
                ? $" (MODSEQ {found.Places.Max(index => view[index].ModSeq.Value)})\r\n" : "\r\n");
            session.Ok("SORT completed");
        });
    }

    private static ImmutableArray<SortKey>? TryTakeOrder(ref ImapArguments arguments)
    {
        var order = ImmutableArray.CreateBuilder<SortKey>();
        if (!arguments.TryTake((byte)'('))
        {
            return null;
        }

        do
        {
            var isReverse = arguments.TryTakeWord("REVERSE"u8) && arguments.TryTakeSpace();
            if (!arguments.TryTakeAtom(out var name) || !Enum.TryParse<SortField>(name, ignoreCase: true, out var field)
                || !char.IsAsciiLetter(name[0]))
            {
                return null;
            }

            // A repeated key cannot affect the order, and would cost memory for every message.
            if (!order.Any(key => key.Field == field))
            {
                order.Add(new SortKey(field, isReverse));
            }
        }
        while (arguments.TryTakeSpace());
        return arguments.TryTake((byte)')') ? order.ToImmutable() : null;
    }
}
