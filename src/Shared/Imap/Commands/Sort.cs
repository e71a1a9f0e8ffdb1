using System.Collections.Immutable;

namespace MailCluster.Shared.Imap.Commands;

/// <summary>
/// SORT. RFC 5256 §3, RFC 5267 §3: "SORT" [search-return-opts] SP "(" sort-key *(SP sort-key) ")" SP charset SP
/// search-key. With RETURN, the response is ESEARCH.
/// </summary>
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
        if (Search.TakeResults(session, ref arguments) is not { } results)
        {
            return;
        }

        if (TryTakeOrder(ref arguments) is not { } order || !arguments.TryTakeSpace())
        {
            session.Bad("SORT takes a list of keys");
            return;
        }

        if (Search.TakeProgram(session, ref arguments, results, hasCharset: true) is var (keys, asksModSeq))
        {
            session.Ask(
                new ImapEffect.Sort(keys, session.Selection!.View, order),
                Search.Responder(session, Spec.Verb, results, isUid, asksModSeq));
        }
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
