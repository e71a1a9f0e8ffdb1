using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Quotas;

/// <summary>Turns the edited values of a quota into a PATCH, so that the other limits stay inherited.</summary>
internal static class QuotaWriteBack
{
    public static WriteBackRule RuleFor(QuotaLevel level) => new(QuotaOperations.PermissionFor(level))
    {
        Informational =
            ["usedOctets", "usedPercent", "from", "setBy", "hostValue", "hostFrom", "tenantValue", "tenantFrom"],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        JsonObject change = [];
        foreach (var (name, limit) in edit.ToPartialRequest())
        {
            // The client may also have replaced the whole limit with a text such as "5G" or "inherit".
            change[name] = limit switch
            {
                JsonObject view => view["value"].AsLimit(),
                null => "inherit",
                _ => limit.ToString(),
            };
        }

        return RouteCall.Patch(change);
    }
}
