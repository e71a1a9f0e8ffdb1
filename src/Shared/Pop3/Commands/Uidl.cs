using System.Globalization;
using System.Text;

namespace MailCluster.Shared.Pop3.Commands;

/// <summary>
/// UIDL [msg] (RFC 1939 §7) reports unique-ids. A unique-id is the message's permanent number in decimal
/// (STANXPOP3-C0007, C0008). An imported message keeps the exact id that it had on the previous server (C0009).
/// </summary>
internal static class Uidl
{
    public static readonly Pop3CommandSpec Spec = new(
        "UIDL", Pop3States.Transaction, Pop3CommandTraits.None, Execute, (_, _) => "UIDL");

    private static readonly Pop3Effect.SendListing All = new(Pop3ListingKind.UniqueId);

    private static void Execute(Pop3Session session, Pop3Arguments arguments, List<Pop3Effect> effects)
    {
        if (arguments.IsEmpty)
        {
            effects.Add(Pop3Replies.ListingFollows);
            effects.Add(All);
        }
        else if (session.TryFindOnly(arguments, effects, out var index))
        {
            var importedId = session.Maildrop.ForeignUniqueIdOf(index);
            if (importedId.IsEmpty)
            {
                session.ReplyNumbers(index + 1, session.Maildrop.Snapshot.Messages[index].Number.Value, effects);
            }
            else
            {
                var number = (index + 1).ToString(CultureInfo.InvariantCulture);
                effects.Add(new Pop3Effect.Reply(
                    new Pop3Reply(true, $"{number} {Encoding.ASCII.GetString(importedId)}")));
            }
        }
    }
}
