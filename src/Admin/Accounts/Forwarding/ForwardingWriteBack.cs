using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Forwarding;

/// <summary>A client that writes forwarding back has seen the old targets, so it may replace them.</summary>
internal static class ForwardingWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeMailbox)
    {
        Informational = ["warnings"],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        if (edit.Wanted["targets"] is JsonArray { Count: 0 })
        {
            return edit.KeepDespite("targets");
        }

        var request = edit.ToRequest();
        request["replaces"] ??= true;
        return RouteCall.Put(request);
    }
}
