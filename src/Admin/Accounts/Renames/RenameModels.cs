using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Admin.Accounts.References;
using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Admin.Accounts.Renames;

internal sealed record NewName(
    [property: Description("The new address of the user, or the new name of the domain")] string Name,
    [property: Description("Keeps the old name as an alias, so that mail to it still arrives")] bool KeepAlias = true,
    [property: Description(RenameView.DryRunDescription)]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool DryRun = false);

internal sealed record NewTenantName(
    string Name,
    [property: Description(RenameView.DryRunDescription)]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool DryRun = false);

internal sealed record NewOwner(
    [property: Description("The name of an existing tenant")] string Tenant,
    [property: Description(RenameView.DryRunDescription)]
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool DryRun = false);

internal sealed record RenameView(
    [property: Description("The name after the change")] string Name,
    [property: Description("The alias and forwarding targets that were changed to the new name")] int Targets,
    [property: Description("The entries of the outbound queue that were changed")] int Queued,
    [property: Description("What is left to do")] IReadOnlyList<string> Notes,
    [property: Description("What follows the change, and what does not. The notes include the latter")]
    IReadOnlyList<ReferenceView>? References = null)
{
    /// <summary>A node of an earlier version refuses the unknown field, so it is sent only if it is true.</summary>
    public const string DryRunDescription = "Returns the same answer, but changes nothing";

    public static RenameView Of(string name, ReferenceReport report, IEnumerable<string> notes)
    {
        var found = ReferenceView.Of(report);
        return new(name, report.Targets, report.Queued, [.. notes, .. ReferenceView.NotesOf(found)], found);
    }

    /// <summary>Returns the notes that do not describe one of the references.</summary>
    public IEnumerable<string> OtherNotes() => Notes.Except(ReferenceView.NotesOf(References ?? []));
}

/// <summary>The tenant names that this node's Outbound.Routes refer to.</summary>
internal sealed class RoutedTenants(IReadOnlyList<string> names)
{
    private const string Effect = "Correct it, or the nodes will not start again.";

    public IReadOnlyList<string> Names { get; set; } = names;

    public ReferenceView[] ReferencesTo(string tenant) => Names.Contains(tenant, StringComparer.OrdinalIgnoreCase)
        ? [new("configuration", "Configuration", [$"Outbound.Routes refers to \"{tenant}\""], 1, false, Effect)] : [];
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewName))]
[JsonSerializable(typeof(NewTenantName))]
[JsonSerializable(typeof(NewOwner))]
[JsonSerializable(typeof(RenameView))]
internal sealed partial class RenameJson : JsonSerializerContext;
