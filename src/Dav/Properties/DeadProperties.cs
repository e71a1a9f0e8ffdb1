using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Properties;

/// <summary>
/// Converts between the properties that clients set and the stored keys and values. A value is the element's XML,
/// except for the few properties that other parts of the server read.
/// </summary>
internal static class DeadProperties
{
    public static readonly Name Transparency = Name.CalDav("schedule-calendar-transp");
    public static readonly Name Components = Name.FromKey(CollectionProperty.Components);

    /// <summary>Marks the xml:lang of a text property.</summary>
    private const string LanguagePrefix = "lang:";

    public static IEnumerable<Name> NamesOf(Resource resource)
    {
        var prefix = PrefixOf(resource);
        return StoredOf(resource).Keys.Where(key => key.StartsWith(prefix + "{", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal).Select(key => Name.FromKey(key[prefix.Length..]));
    }

    public static Element? Find(Resource resource, Name name)
    {
        var (stored, key) = (StoredOf(resource), PrefixOf(resource) + name.Key);
        if (!stored.TryGetValue(key, out var value))
        {
            return null;
        }

        if (!IsText(name))
        {
            return ElementReader.ReadStored(value);
        }

        var element = new Element(name, value);
        return stored.TryGetValue(LanguagePrefix + key, out var tag) ? element.With(Element.Language, tag) : element;
    }

    /// <summary>Returns the entries that store a property. A null value removes an entry.</summary>
    /// <param name="value">Null to remove the property.</param>
    public static IEnumerable<(string Key, string? Value)> EntriesOf(Resource resource, Name name, Element? value)
    {
        var key = PrefixOf(resource) + name.Key;
        return value is null ? [(key, null), (LanguagePrefix + key, null)]
            : IsText(name) ? [(key, value.Text), (LanguagePrefix + key, value.Attribute(Element.Language))]
            : name == Transparency ? [(key, value.Children.First().Name.Local)]
            : name == Components ? [(key, string.Join(',', ComponentsIn(value)))]
            : [(key, value.ToString())];
    }

    public static IEnumerable<string> ComponentsIn(Element set) => set.All(Name.CalDav("comp"))
        .Select(static comp => comp.Attribute("name")?.ToUpperInvariant() ?? "").Distinct();

    public static ImmutableDictionary<string, string> StoredOf(Resource resource) =>
        resource.Item?.Properties ?? resource.Collection?.Properties ?? ImmutableDictionary<string, string>.Empty;

    private static bool IsText(Name name) => name.Key is CollectionProperty.DisplayName
        or CollectionProperty.CalendarDescription or CollectionProperty.TimeZone or CollectionProperty.Color;

    /// <summary>Both homes are stored as one collection.</summary>
    private static string PrefixOf(Resource resource) => resource.Kind == ResourceKinds.BookHome ? "contacts:" : "";
}
