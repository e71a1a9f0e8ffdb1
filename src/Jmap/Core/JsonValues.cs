using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace MailCluster.Jmap.Core;

/// <summary>Converts the data types of RFC 8620 §1. A reader returns null for a value of another type.</summary>
internal static partial class JsonValues
{
    public const long IntMax = (1L << 53) - 1;

    private const string DateFormat = "yyyy-MM-dd'T'HH:mm:ss.FFF";

    public static string? AsText(this JsonNode? node) =>
        node is JsonValue value && value.TryGetValue(out string? text) ? text : null;

    public static bool? AsFlag(this JsonNode? node) =>
        node is JsonValue value && value.TryGetValue(out bool flag) ? flag : null;

    public static long? AsNumber(this JsonNode? node) =>
        node?.GetValueKind() == JsonValueKind.Number
        && (node.AsValue().TryGetValue(out double number)
            || double.TryParse(node.ToJsonString(), CultureInfo.InvariantCulture, out number))
        && double.IsInteger(number) && Math.Abs(number) <= IntMax ? (long)number : null;

    /// <summary>Also accepts the fraction ".000", which JavaScript writes although §1.4 forbids it.</summary>
    public static DateTimeOffset? AsDate(this JsonNode? node) =>
        node.AsText() is { } text && DateSyntax().IsMatch(text)
        && DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out var date) ? date : null;

    /// <summary>Also accepts an empty array, which PHP writes for an empty map.</summary>
    public static JsonObject? AsMap(this JsonNode? node) => node is JsonArray { Count: 0 } ? [] : node as JsonObject;

    public static bool IsNullOrEmpty(this JsonNode? node) =>
        node is null or JsonObject { Count: 0 } or JsonArray { Count: 0 };

    public static string[]? AsTexts(this JsonNode? node) =>
        node is JsonArray array && array.Select(AsText).OfType<string>().ToArray() is var texts
        && texts.Length == array.Count ? texts : null;

    public static JsonArray ToJson(this IEnumerable<string> texts) =>
        new([.. texts.Select(static text => JsonValue.Create(text))]);

    /// <summary>Returns an object whose values are all true, as for "keywords".</summary>
    public static JsonObject ToJsonSet(this IEnumerable<string> keys)
    {
        var set = new JsonObject();
        foreach (var key in keys)
        {
            set[key] = true;
        }

        return set;
    }

    public static string ToUtcDate(this DateTimeOffset time) => time.ToUniversalTime().ToDate();

    public static string ToDate(this DateTimeOffset time) => time.ToString(
        time.Offset == TimeSpan.Zero ? $"{DateFormat}'Z'" : $"{DateFormat}zzz", CultureInfo.InvariantCulture);

    /// <summary>Estimates the bytes of memory that a value takes.</summary>
    public static long Weigh(this JsonNode? node) => 48 + node switch
    {
        JsonArray array => array.Sum(Weigh),
        JsonObject map => map.Sum(static pair => pair.Key.Length + pair.Value.Weigh()),
        JsonValue value when value.TryGetValue(out JsonElement raw) =>
            System.Runtime.InteropServices.JsonMarshal.GetRawUtf8Value(raw).Length,
        _ => node.AsText()?.Length ?? 0,
    };

    [GeneratedRegex(@"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)\z")]
    private static partial Regex DateSyntax();
}
