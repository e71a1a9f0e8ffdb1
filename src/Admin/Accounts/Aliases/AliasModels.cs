using System.ComponentModel;
using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Admin;

public sealed record AliasView(
    string Address, IReadOnlyList<string> Targets,
    [property: Description("Only in the response to addAlias: targets that cannot receive mail")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    IReadOnlyList<string>? Warnings = null)
{
    [Description("Only in responses: the group whose address this is. It cannot be changed as an alias")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Group { get; init; }
}
