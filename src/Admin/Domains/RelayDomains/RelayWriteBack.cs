using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Domains.RelayDomains;

/// <summary>A response has no hosts if the domain is not relayed. Only DELETE ends the relaying.</summary>
internal static class RelayWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeTenant)
    {
        Informational = ["queued", "warnings"],
        Translate = static edit => edit.Wanted["hosts"] is JsonArray { Count: 0 }
            ? edit.KeepDespite("hosts") : RouteCall.Put(edit.ToRequest()),
    };
}
