using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Renames;

internal sealed record NewName(
    [property: Description("The new address of the user, or the new name of the domain")] string Name,
    [property: Description("Keeps the old name as an alias, so that mail to it still arrives")] bool KeepAlias = true);

internal sealed record NewTenantName(string Name);

internal sealed record NewOwner([property: Description("The name of an existing tenant")] string Tenant);

internal sealed record RenameView(
    [property: Description("The name after the change")] string Name,
    [property: Description("The alias and forwarding targets that were changed to the new name")] int Targets,
    [property: Description("The entries of the outbound queue that were changed")] int Queued,
    [property: Description("What is left to do")] IReadOnlyList<string> Notes);

/// <summary>The tenant names that this node's Outbound.Routes refer to.</summary>
internal sealed record RoutedTenants(IReadOnlyList<string> Names);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewName))]
[JsonSerializable(typeof(NewTenantName))]
[JsonSerializable(typeof(NewOwner))]
[JsonSerializable(typeof(RenameView))]
internal sealed partial class RenameJson : JsonSerializerContext;
