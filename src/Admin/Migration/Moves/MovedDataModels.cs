using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Collections;
using MailCluster.Storage.Backups;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Admin.Migration.Moves;

internal sealed record SettingChanges(
    [property: Description("Each has the digest of the value to replace, and the new rows. No rows remove the value")]
    IReadOnlyList<MovedSetting> Changes,
    [property: Description("Also accepts what an import accepts only with trust")] bool Trust = false)
{
    public const int CountMax = 500;
}

internal sealed record MovedItem(string Name, int Octets, string Digest);

internal sealed record MovedCollection(
    [property: Description("0 home, 1 calendar, 2 address book, 3 scheduling inbox")] CollectionKind Kind,
    string Name,
    Dictionary<string, string> Properties,
    IReadOnlyList<MovedItem> Items)
{
    public bool HasPropertiesOf(MovedCollection other) => Properties.ToHashSet().SetEquals(other.Properties);
}

internal sealed record MovedCollections(
    [property: Description("False if the user has never changed a calendar or an address book")] bool IsUsed,
    IReadOnlyList<MovedCollection> Collections);

internal sealed record ItemSelection(CollectionKind Kind, string Name, IReadOnlyList<string> Items)
{
    public const int CountMax = 200;

    /// <summary>A single item may be larger.</summary>
    public const int OctetsMax = 2 * 1024 * 1024;
}

internal sealed record MovedItems(IReadOnlyList<SavedItem> Items);

internal sealed record MovedCollectionChange(
    CollectionKind Kind,
    string Name,
    [property: Description("Replaces the properties and ends all sync tokens, or creates the collection")]
    Dictionary<string, string>? Properties = null,
    [property: Description("The names of items to delete. They are deleted first")]
    IReadOnlyList<string>? Delete = null,
    IReadOnlyList<SavedItem>? Put = null,
    [property: Description("Deletes the whole collection")] bool Drop = false);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(TenantRoster))]
[JsonSerializable(typeof(MovedSettings))]
[JsonSerializable(typeof(SettingChanges))]
[JsonSerializable(typeof(MovedCollections))]
[JsonSerializable(typeof(ItemSelection))]
[JsonSerializable(typeof(MovedItems))]
[JsonSerializable(typeof(MovedCollectionChange))]
internal sealed partial class MovedDataJson : JsonSerializerContext;
