using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Pop3.Commands;

/// <summary>DELE msg (RFC 1939 §5) marks a message as deleted. The message is removed at QUIT.</summary>
internal static class Dele
{
    public static readonly Pop3CommandSpec Spec = new(
        "DELE", Pop3States.Transaction, Pop3CommandTraits.None, Execute);

    private static void Execute(Pop3Session session, Pop3Arguments arguments, List<Pop3Effect> effects)
    {
        if (session.Identity?.Delegation?.Rights.Has(AccessRights.DeleteMessages | AccessRights.Expunge) == false)
        {
            effects.Add(Pop3Replies.MayNotDelete);
        }
        else if (session.TryFindOnly(arguments, effects, out var index))
        {
            session.Maildrop.Mark(index);
            effects.Add(Pop3Replies.Marked);
        }
    }
}
