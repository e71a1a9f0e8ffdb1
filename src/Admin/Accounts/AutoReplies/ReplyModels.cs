using System.ComponentModel;
using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Admin;

public sealed record ReplyView(
    [property: Description("Plain text. Empty in a response if the user sends no reply")] string Text,
    [property: Description("Defaults to \"Automatic reply\" followed by the original subject")] string? Subject = null,
    [property: Description("When replies start, or null for immediately")] DateTimeOffset? From = null,
    [property: Description("When replies stop, or null for no end date")] DateTimeOffset? Until = null)
{
    [Description("The IANA time zone in which the console shows the days, such as Europe/Berlin. Default: UTC")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? TimeZone { get; init; }

    [Description("In a response, the user. A request that names its own user changes the reply only if it differs")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Address { get; init; }

    [Description("In a response, the text of a reply that is turned off")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? SavedText { get; init; }

    [Description("In a response, set if a Sieve script sends a reply of its own: on, some (messages) or scheduled")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ScriptState { get; init; }

    [Description("In a response, the name of that script, unless it belongs to the tenant or the host")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ScriptName { get; init; }

    [Description("In a response, the text of that script's reply, unless it belongs to the tenant or the host")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ScriptText { get; init; }
}
