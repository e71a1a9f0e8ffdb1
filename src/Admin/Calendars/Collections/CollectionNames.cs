using MailCluster.Actors.Collections;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Calendars.Collections;

/// <summary>Finds collections by what a person calls them, and chooses the names of new ones.</summary>
internal static class CollectionNames
{
    public const int DisplayNameLengthMax = 200;

    /// <summary>Latin letters and their ASCII forms. The program runs without ICU, which could derive them.</summary>
    private static readonly (string Letters, string Ascii)[] s_latin =
    [
        ("àáâãäåāăąạảấầẩẫậắằẳẵặ", "a"), ("æ", "ae"), ("çćĉċč", "c"), ("ďðđ", "d"), ("èéêëēĕėęěẹẻẽếềểễệ", "e"),
        ("ĝğġģ", "g"), ("ĥħ", "h"), ("ìíîïĩīĭįỉịıİ", "i"), ("ĵ", "j"), ("ķ", "k"), ("ĺļľł", "l"), ("ñńņň", "n"),
        ("òóôõöōŏőơọỏốồổỗộớờởỡợø", "o"), ("œ", "oe"), ("ŕŗř", "r"), ("śŝşšș", "s"), ("ß", "ss"), ("ţťț", "t"),
        ("þ", "th"), ("ùúûüũūŭůűųưụủứừửữự", "u"), ("ŵ", "w"), ("ýÿŷỳỵỷỹ", "y"), ("źżž", "z"),
    ];

    /// <summary>Finds a collection by the name in its URL, or else by its display name.</summary>
    public static Collection? Find(IEnumerable<Collection> all, CollectionKind kind, string name) =>
        Matching(all, kind, name).MinBy(each => each.Name != name);

    /// <summary>Refuses a display name that several collections have, which clients allow.</summary>
    public static Refusal? CheckUnique(IEnumerable<Collection> all, CollectionKind kind, string name) =>
        Matching(all, kind, name).Select(static each => each.Name).ToList() is { Count: > 1 } names
        && !names.Contains(name)
            ? Refusal.Conflict($"More than one {kind.Noun()} has this name", $"Use {string.Join(" or ", names)}.")
            : null;

    /// <summary>Returns a name that is safe in URLs and file systems, and that is not among the taken ones.</summary>
    public static string Unused(string text, IEnumerable<string> taken)
    {
        var words = string.Concat(text.Take(60).Select(char.ToLowerInvariant).Select(ToAscii))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var stem = words.Length > 0 ? string.Join('-', words) : "collection";
        var used = taken.Append(Collection.InboxName).Append(Collection.OutboxName).ToHashSet();
        return Enumerable.Range(1, used.Count + 1).Select(number => number == 1 ? stem : $"{stem}-{number}")
            .First(name => !used.Contains(name));
    }

    public static Refusal? Check(string displayName) =>
        displayName.Trim().Length is 0 or > DisplayNameLengthMax || displayName.Any(char.IsControl)
            ? Refusal.Invalid("The name", $"Use 1 to {DisplayNameLengthMax} characters and no control characters.")
            : null;

    public static bool IsColor(string? text) =>
        text is ['#', .. { Length: 6 or 8 } digits] && digits.All(char.IsAsciiHexDigit);

    /// <summary>Translates the result of a change. Returns null if it was made.</summary>
    public static Refusal? ToRefusal(this CollectionResult result) => result.Outcome switch
    {
        CollectionOutcome.Done => null,
        CollectionOutcome.OverQuota =>
            Refusal.Full("The storage quota is used up", "Free some space or raise the quota, and try again."),
        CollectionOutcome.TooMany => Refusal.Full(
            "A limit is reached",
            $"A user can have {CollectionLimits.CollectionsMax} calendars and address books, each with "
            + $"{CollectionLimits.ItemsMax} items."),
        CollectionOutcome.NameTaken => Refusal.Taken("The name is taken", "Choose another name."),
        CollectionOutcome.InvalidName => Refusal.Invalid("The name", "It must not be empty or contain a slash."),
        CollectionOutcome.Protected =>
            Refusal.Conflict("It cannot be removed", "Every user keeps the default calendar and address book."),
        CollectionOutcome.Unavailable =>
            new(RefusalKind.Unavailable, "The mailbox is unavailable", "Try again in a moment."),
        _ => Refusal.Changed("The collection was changed by another request"),
    };

    /// <summary>Drops accents, also those that follow their letter. Any other character separates words.</summary>
    private static string ToAscii(char lower) => char.IsAsciiLetterOrDigit(lower) ? lower.ToString()
        : lower is >= '\u0300' and <= '\u036F' ? ""
        : Array.Find(s_latin, each => each.Letters.Contains(lower, StringComparison.Ordinal)).Ascii ?? " ";

    private static IEnumerable<Collection> Matching(IEnumerable<Collection> all, CollectionKind kind, string name) =>
        all.Where(each => each.Kind == kind
            && (each.Name == name || each.DisplayName.Trim().Equals(name.Trim(), StringComparison.OrdinalIgnoreCase)));
}
