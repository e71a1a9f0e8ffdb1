using System.Text.Json.Nodes;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Turns the edited fields of "settings" into a request, which keeps the others and the secrets.</summary>
internal static class DirectoryWriteBack
{
    public static readonly WriteBackRule Rule = new(Permission.ChangeTenant)
    {
        Informational = ["users", "isSyncing", "nextSync", "lastSuccess", "lastSync", "searchBase"],
        Editable = ["settings"],
        Translate = Translate,
    };

    private static Outcome<RouteCall> Translate(ResourceEdit edit)
    {
        if (edit.Wanted["settings"] is not JsonObject settings)
        {
            return Refusal.Invalid("The request", "The value at $.settings must be an object.");
        }

        var request = edit.ToPartialRequest();
        foreach (var (name, value) in settings.Where(field => edit.Changes($"settings.{field.Key}")))
        {
            var (field, wanted) = ToRequestField(name, value?.DeepClone());
            request[field] ??= wanted;
        }

        return RouteCall.Put(request);
    }

    /// <summary>Null means the default in the settings, but it keeps the value in a request.</summary>
    private static (string Name, JsonNode Value) ToRequestField(string name, JsonNode? value) => name switch
    {
        "intervalSeconds" => ("interval", IntervalOf(value?.ToString())),
        "suspendLimit" => (name, value ?? -1),
        "servers" or "aliasAttributes" => (name, value ?? new JsonArray()),
        _ => (name, value ?? ""),
    };

    private static string IntervalOf(string? seconds) => seconds switch
    {
        null => "",
        "0" => "off",
        _ => $"{seconds}s",
    };
}
