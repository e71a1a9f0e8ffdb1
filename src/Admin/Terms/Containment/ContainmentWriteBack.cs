using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Containment;

/// <summary>Contains or releases a user only if "contained" was edited. The other fields are a report.</summary>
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
        Translate = static edit => edit.Wanted[Contained].IsTrue() ? RouteCall.Put() : RouteCall.Delete,
    };

    private const string Contained = "contained";

    /// <summary>A plain {"contained": true} revokes the passwords again, like a request without a body.</summary>
    private static bool IsResponse(JsonObject body) =>
        body[Contained].IsFalse() || (body.ContainsKey(Contained) && body.ContainsKey("hasReply"));
}
