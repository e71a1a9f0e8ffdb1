using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Access.Audit;

internal sealed record AuditView(
    long Id,
    DateTimeOffset Time,
    [property: Description("An administrator, a user, \"token NAME\", \"token file\" or a job")] string Actor,
    [property: Description("user, " + RoleText.Forms)] string Role,
    [property: Description("The client's IP address, or null for a job")] string? Source,
    [property: Description("The kind of object and a verb, such as user.suspend")] string Action,
    [property: Description("Null if the change concerns only the host")] string? Tenant,
    string Target,
    [property: Description("The old and new values. Passwords, keys and tokens never appear")]
    IReadOnlyList<AuditChange> Changes);

/// <summary>Selects audit entries. An entry must match every value that is not null.</summary>
internal readonly record struct AuditRequest(
    [property: Description("Only the entries of this tenant")] string? Tenant,
    [property: Description("Text that the actor's name contains")] string? Actor,
    [property: Description("An action such as user.add, or its first part such as user")] string? Action,
    [property: Description("Text that the target contains, such as an address or a domain")] string? Target,
    [property: Description("Entries at or after this time (RFC 3339)")] DateTimeOffset? Since,
    [property: Description("Entries before this time (RFC 3339)")] DateTimeOffset? Until);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<AuditView>))]
internal sealed partial class AuditJson : JsonSerializerContext;
