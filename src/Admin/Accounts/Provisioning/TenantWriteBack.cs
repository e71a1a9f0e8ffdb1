using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;

namespace MailCluster.Admin.Accounts.Provisioning;

/// <summary>Turns an edited tenant into a PATCH. The limits in the response may be those of the plan.</summary>
internal static class TenantWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeHost)
    {
        Informational = ["domains"],
        Editable = ["totalOctets", Inherited],
        Translate = Translate,
    };

    private const string Inherited = "inherited";

    private static readonly (string InResponse, string InRequest)[] Limits =
        [("totalOctets", "totalStorage"), ("maxUsers", "maxUsers"), ("maxDomains", "maxDomains")];

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        if (edit.Changes("suspended") && edit.Wanted["suspended"].IsFalse())
        {
            return ResourceEdit.RefuseRemovalBy("suspended", "To resume the tenant, use PATCH.");
        }

        if (edit.Wanted["dmarc"] is null)
        {
            return Refusal.Invalid("The request", "The value at $.dmarc must not be null. The default is junk.");
        }

        var change = edit.ToPartialRequest();
        if (edit.Changes("plan"))
        {
            change["plan"] ??= PlanText.None;
        }

        foreach (var (inResponse, inRequest) in Limits)
        {
            // Only the client can have added a field that the response does not have.
            if (inRequest != inResponse && edit.Changes(inRequest))
            {
                continue;
            }

            change.Remove(inRequest);
            var wanted = OwnLimit(edit.Wanted, inResponse, inRequest);

            // The response omits a domain limit of none, and some clients drop every null.
            if (edit.Omits(inResponse) && InheritedLimit(edit.Wanted, inRequest) is not null)
            {
                wanted = PlanText.Inherit;
            }

            if (wanted != OwnLimit(edit.Current, inResponse, inRequest))
            {
                change[inRequest] = wanted;
            }
        }

        return change.Count == 0 ? RouteCall.Get : RouteCall.Patch(change);
    }

    /// <summary>A limit that the client has not edited stays inherited, even if the plan has changed since.</summary>
    private static string OwnLimit(JsonObject tenant, string inResponse, string inRequest)
    {
        var limit = tenant[inResponse].AsLimit();
        return limit == InheritedLimit(tenant, inRequest) ? PlanText.Inherit : limit;
    }

    private static string? InheritedLimit(JsonObject tenant, string name) =>
        (tenant[Inherited] as JsonObject)?[name]?.ToString();
}
