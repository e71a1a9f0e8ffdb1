using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.AutoReplies;

/// <summary>A response has an empty text while the reply is off, so emptying the text turns the reply off.</summary>
internal static class ReplyWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeMailbox)
    {
        Marker = "address",
        OmittedMeansNull = true,
        Informational = ["savedText", "scriptState", "scriptName", "scriptText"],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        var hasNoText = edit.Wanted["text"]?.ToString() is "";
        if (hasNoText && edit.ChangesOnly("text"))
        {
            return RouteCall.Patch(new() { ["enabled"] = false });
        }

        if (hasNoText && !edit.Changes("text"))
        {
            return Refusal.Invalid(
                "The text", "The reply is off. To change it, also set \"text\", which turns the reply on.");
        }

        return RouteCall.Put(edit.ToRequest());
    }
}
