using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Sharing.Groups;

internal sealed record GroupView(
    string Name,
    [property: Description("The group's addresses. Only a directory gives a group more than one")]
    IReadOnlyList<string> Addresses,
    [property: Description("Who may send mail to the addresses: anybody, tenant or members")] string Writers,
    [property: Description("The group comes from the tenant's directory, so only its writers can be changed here")]
    bool FromDirectory,
    int MemberCount,
    [property: Description("The addresses of the members. A list of groups omits them")]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    IReadOnlyList<string>? Members = null)
{
    [Description("The permanent id. It survives renames, exports and restores")]
    public string? Id { get; init; }
}

internal sealed record NewGroup(
    string Name,
    [property: Description("An unused address in one of the tenant's domains. Default: none")] string? Address = null,
    [property: Description("Who may send mail to the address: anybody (the default), tenant or members")]
    string? Writers = null,
    [property: Description("The addresses of users of the tenant")] IReadOnlyList<string>? Members = null);

internal sealed record GroupChange(
    [property: Description("The new name. A missing field leaves its setting as it is")] string? Name = null,
    [property: Description("The new address, or none")] string? Address = null,
    [property: Description("anybody, tenant or members")] string? Writers = null);

internal sealed record GroupMembersChange(
    [property: Description("The addresses of users who join")] IReadOnlyList<string>? Add = null,
    [property: Description("The addresses of members who leave")] IReadOnlyList<string>? Remove = null);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<GroupView>))]
[JsonSerializable(typeof(NewGroup))]
[JsonSerializable(typeof(GroupChange))]
[JsonSerializable(typeof(GroupMembersChange))]
internal sealed partial class GroupJson : JsonSerializerContext;
