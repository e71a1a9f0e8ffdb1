using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Access.Tokens;

internal sealed record TokenView(
    string Name,
    [property: Description(RoleText.Forms)] string Role,
    [property: Description("Null for a token of the host")] string? Tenant,
    [property: Description("read, write or scim")] string Scope,
    DateTimeOffset Created,
    string CreatedBy,
    DateTimeOffset? Expires,
    [property: Description("The last use, accurate to the hour, or null if never used")] DateTimeOffset? LastUsed)
{
    [Description("The token is refused, because the administrator who made it was locked")]
    public bool Stopped { get; init; }

    [Description("Only in the response to addToken. It cannot be read again")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Token { get; init; }
}

internal sealed record NewToken(
    [property: Description("Unique within the tenant. It appears in the audit log")] string Name,
    [property: Description("The only tenant that the token can reach. Default: the caller's")] string? Tenant = null,
    [property: Description("read, write, or scim for SCIM alone. Default: write")] string? Scope = null,
    [property: Description("Default: when the caller's own token expires, or never")] DateTimeOffset? Expires = null,
    [property: Description(RoleText.Forms + ". Default: tenant-admin with a tenant, else host-admin")]
    string? Role = null);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<TokenView>))]
[JsonSerializable(typeof(NewToken))]
internal sealed partial class TokenJson : JsonSerializerContext;
