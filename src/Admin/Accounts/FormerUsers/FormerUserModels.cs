using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.FormerUsers;

internal sealed record FormerUserView(
    [property: Description("The permanent id")] string Id,
    [property: Description("The address at the time of the removal")] string Address,
    [property: Description("The issuer and the subject at the login provider")] string? Subject,
    [property: Description("The externalId of SCIM")] string? ExternalId,
    DateTimeOffset Removed,
    [property: Description("When the entry is deleted")] DateTimeOffset Expires);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<FormerUserView>))]
internal sealed partial class FormerUserJson : JsonSerializerContext;
