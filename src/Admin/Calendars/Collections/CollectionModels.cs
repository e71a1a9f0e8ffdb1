using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Collections;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Calendars.Collections;

internal sealed record CollectionView(
    [property: Description("calendars or contacts")] string Kind,
    [property: Description("The last segment of its URL")] string Name,
    string DisplayName,
    [property: Description("The default calendar and address book cannot be removed")] bool IsDefault,
    int Items,
    long Octets,
    [property: Description("For CalDAV or CardDAV clients. Null if that service is off")] string? Url,
    IReadOnlyList<PublicationView> Published)
{
    [Description("True for the one calendar into which new invitations go")]
    public bool TakesInvitations { get; init; }
}

internal sealed record PublicationView(
    [property: Description("full or busy")] string View,
    [property: Description("The secret URL. Null for a caller who may not change the mailbox")] string? Url)
{
    public const string Full = "full";
    public const string Busy = "busy";
}

internal sealed record NewCollection(
    [property: Description("The name that clients show: 1 to 200 characters")] string DisplayName,
    [property: Description("The last segment of its URL. Default: derived from the display name")] string? Name = null,
    [property: Description("A calendar's colour, such as #3366FF")] string? Color = null);

internal readonly record struct CollectionImportRequest(
    [property: Description("The collection's name or display name. It is created if it is missing. Default: the "
        + "default collection; in a ZIP archive, the calendar that each file names")]
    string? Into,
    [property: Description("Overwrites items with the same UID. Default: keeps them")] bool? Replace,
    [property: Description("The character set of text that is not in Unicode, such as windows-1251")] string? Charset,
    [property: Description("Reports what would be imported, without writing anything")] bool? DryRun);

/// <param name="File">The file inside an archive, or empty.</param>
/// <param name="Line">0 if it is not known.</param>
internal sealed record SkippedItem(string File, int Line, string Item, string Reason)
{
    public override string ToString() =>
        (File.Length > 0 ? $"{File}: " : "") + (Line > 0 ? $"line {Line}: " : "") + $"{Item}: {Reason}";
}

internal sealed record CollectionImportView
{
    public const int NamedMax = 1000;

    public int Imported { get; init; }

    public int Replaced { get; init; }

    [Description("The items whose UID the collection had already")]
    public int AlreadyThere { get; init; }

    public int SkippedCount { get; init; }

    [Description("The first 1,000 skipped items")]
    public IReadOnlyList<SkippedItem> Skipped { get; init; } = [];

    [Description("The display names of the collections that were filled")]
    public IReadOnlyList<string> Collections { get; init; } = [];

    public IReadOnlyList<string> Warnings { get; init; } = [];

    public CollectionImportView Plus(CollectionImportView other) => new()
    {
        Imported = Imported + other.Imported,
        Replaced = Replaced + other.Replaced,
        AlreadyThere = AlreadyThere + other.AlreadyThere,
        SkippedCount = SkippedCount + other.SkippedCount,
        Skipped = Skipped.Count == NamedMax ? Skipped : [.. Skipped.Concat(other.Skipped).Take(NamedMax)],
        Collections = [.. Collections.Union(other.Collections)],
        Warnings = [.. Warnings.Union(other.Warnings).Take(NamedMax)],
    };

    public static CollectionImportView Of(SkippedItem item) => new() { SkippedCount = 1, Skipped = [item] };
}

/// <summary>An entry of collections.json in the export of a mailbox.</summary>
internal sealed record ExportedCollection(string Kind, NewCollection Collection, IReadOnlyList<string> Files)
{
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool TakesInvitations { get; init; }
}

/// <summary>The words for the kinds of collections in routes and messages.</summary>
internal static class CollectionKinds
{
    public const string Calendars = "calendars";
    public const string Contacts = "contacts";

    public static CollectionKind? Parse(string text) => text switch
    {
        Calendars => CollectionKind.Calendar,
        Contacts => CollectionKind.AddressBook,
        _ => null,
    };

    public static string Segment(this CollectionKind kind) => kind == CollectionKind.Calendar ? Calendars : Contacts;

    public static string Noun(this CollectionKind kind) =>
        kind == CollectionKind.Calendar ? "calendar" : "address book";

    /// <summary>The word in commands and audit entries.</summary>
    public static string Word(this CollectionKind kind) => kind == CollectionKind.Calendar ? "calendar" : "contacts";
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<CollectionView>))]
[JsonSerializable(typeof(NewCollection))]
[JsonSerializable(typeof(CollectionImportView))]
[JsonSerializable(typeof(ExportedCollection[]))]
internal sealed partial class CollectionJson : JsonSerializerContext;
