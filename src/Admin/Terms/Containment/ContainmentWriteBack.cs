using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Containment;

/// <summary>Contains a user only if "contained" was edited to true. The other fields are a report.</summary>
internal static class ContainmentWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeTenant)
    {
        IsResponse = IsResponse,
        Informational =
        [
            "fromDirectory", "forwarding", "filters", "hasReply", "hasSecondFactor", "queued", "hasMoreQueued",
            "shares", "elsewhere", "teamFilters",
        ],
        Editable = [Contained],
        Translate = static edit => edit.Wanted[Contained].IsTrue() ? RouteCall.Put() : edit.KeepDespite(Contained),
    };

    private const string Contained = "contained";

    /// <summary>A plain {"contained": true} revokes the passwords again, like a request without a body.</summary>
    private static bool IsResponse(JsonObject body)
    {
        // Some clients omit every false, but they keep the lists.
        var hasReport = body.ContainsKey("filters") || body.ContainsKey("queued");
        if (body[Contained].IsTrue())
        {
            return hasReport || body.ContainsKey("hasReply");
        }

        return hasReport || body.ContainsKey(Contained);
    }
}
