using System.Globalization;
using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Quotas;

/// <summary>Turns the edited values of a quota into a PATCH, so that the other limits stay inherited.</summary>
internal static class QuotaWriteBack
{
    private const string InheritedValue = "inheritedValue";

    public static WriteBackRule RuleFor(QuotaLevel level) => new(QuotaOperations.PermissionFor(level))
    {
        Informational =
        [
            "usedOctets", "usedPercent", "from", "setBy", "hostValue", "hostFrom", "tenantValue", "tenantFrom",
            InheritedValue,
        ],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        JsonObject change = [];
        foreach (var (name, limit) in edit.ToPartialRequest())
        {
            if (IsUnedited(edit.Sent[name]))
            {
                continue;
            }

            if (name == "retention" && MayShorten(edit.Current[name]!["value"], limit))
            {
                return Refusal.Conflict(
                    QuotaOperations.ShorterRetention,
                    "A shorter retention time deletes mail, and the body may be out of date. Nothing was changed. To "
                    + "shorten it, send a text such as \"retention\":\"30d\". Otherwise read the quota again.");
            }

            // The client may also have replaced the whole limit with a text such as "5G" or "inherit".
            change[name] = limit switch
            {
                JsonObject view => view["value"].AsLimit(),
                null => "inherit",
                _ => limit.ToString(),
            };
        }

        return change.Count == 0 ? RouteCall.Get : RouteCall.Patch(change);
    }

    /// <summary>A limit that the client has not edited is left alone, even if it has changed since.</summary>
    private static bool IsUnedited(JsonNode? sent) =>
        sent is JsonObject view && view["value"].AsLimit() == view[InheritedValue]?.ToString();

    /// <param name="days">The present retention time. Null means that mail is kept forever.</param>
    private static bool MayShorten(JsonNode? days, JsonNode? limit)
    {
        if (limit is not JsonObject view)
        {
            // Only the client can have written a text. Null would inherit a time that it has not seen.
            return limit is null;
        }

        if (view["value"] is not { } value)
        {
            return false;
        }

        var isNumber = long.TryParse(value.ToString(), CultureInfo.InvariantCulture, out var wanted);
        return days is null || !isNumber || wanted < (long)days;
    }
}
