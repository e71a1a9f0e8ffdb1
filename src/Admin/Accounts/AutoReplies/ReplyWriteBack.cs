using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.AutoReplies;

/// <summary>A response has an empty text while the reply is off, so emptying the text turns the reply off.</summary>
internal static class ReplyWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeMailbox)
    {
        Marker = "address",
        Informational = ["savedText", "scriptState", "scriptName", "scriptText"],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        var turnsOff = edit.ChangesOnly("text") && edit.Wanted["text"]?.ToString() is "";
        return turnsOff ? RouteCall.Patch(new() { ["enabled"] = false }) : RouteCall.Put(edit.ToRequest());
    }
}
