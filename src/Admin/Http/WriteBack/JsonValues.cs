using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MailCluster.Admin.Http.WriteBack;

/// <summary>Reads and compares JSON that has not been bound to a type.</summary>
internal static class JsonValues
{
    /// <summary>The API ignores the case of field names.</summary>
    private static readonly JsonNodeOptions Options = new() { PropertyNameCaseInsensitive = true };

    /// <summary>Returns null unless the text is an object with valid strings and without duplicate fields.</summary>
    public static JsonObject? ParseObject(ReadOnlySpan<byte> json)
    {
        var preamble = Encoding.UTF8.Preamble;
        try
        {
            var parsed = JsonNode.Parse(json.StartsWith(preamble) ? json[preamble.Length..] : json, Options);
            Decode(parsed);
            return parsed as JsonObject;
        }
        catch (Exception fault) when (fault is JsonException or ArgumentException or InvalidOperationException)
        {
            return null;
        }
    }

    public static bool IsTrue(this JsonNode? value) => value?.GetValueKind() == JsonValueKind.True;

    public static bool IsFalse(this JsonNode? value) => value?.GetValueKind() == JsonValueKind.False;

    public static bool IsFlag(this JsonNode? value) => value.IsTrue() || value.IsFalse();

    /// <summary>Returns a limit as requests state it. A response has a number, or null if there is no limit.</summary>
    public static string AsLimit(this JsonNode? value) => value?.ToString() ?? "none";

    /// <summary>
    /// Allows for what a client's own types do to a value: they drop a null, add false for a flag that was omitted, and
    /// write a time with another offset or without its fraction of a millisecond.
    /// </summary>
    public static bool AreSame(JsonNode? current, JsonNode? sent) => (current, sent) switch
    {
        (null, _) => sent is null || sent.IsFalse(),
        (JsonArray one, JsonArray other) => one.Count == other.Count && one.Zip(other, AreSame).All(same => same),
        (JsonObject one, JsonObject other) => one.Concat(other).All(field => AreSame(one[field.Key], other[field.Key])),
        _ => JsonNode.DeepEquals(current, sent) || (TimeOf(current) is { } time && time == TimeOf(sent)),
    };

    private static long? TimeOf(JsonNode? node)
    {
        if (node is JsonValue value && value.TryGetValue(out DateTimeOffset time))
        {
            return time.ToUnixTimeMilliseconds();
        }

        return null;
    }

    /// <summary>A node is decoded at its first use, which throws if it is not valid.</summary>
    private static void Decode(JsonNode? node)
    {
        switch (node)
        {
            case JsonObject fields:
                foreach (var field in fields)
                {
                    Decode(field.Value);
                }

                break;
            case JsonArray items:
                foreach (var item in items)
                {
                    Decode(item);
                }

                break;
            default:
                _ = node?.ToString();
                break;
        }
    }
}
