using System.Text;
using System.Text.Json;

namespace MailCluster.Shared.Tokens;

/// <summary>Reads JSON that comes from login providers.</summary>
internal static class JsonText
{
    public static JsonElement? ParseObject(ReadOnlySpan<byte> json) =>
        Parse(json) is { ValueKind: JsonValueKind.Object } root ? root : null;

    /// <summary>Returns null unless the text is one JSON value whose names and strings can all be read.</summary>
    public static JsonElement? Parse(ReadOnlySpan<byte> json)
    {
        json = json.StartsWith(Encoding.UTF8.Preamble) ? json[Encoding.UTF8.Preamble.Length..] : json;
        try
        {
            // Invalid UTF-8 and lone surrogates would otherwise throw wherever their string is used.
            for (var reader = new Utf8JsonReader(json); reader.Read();)
            {
                _ = reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName ? reader.GetString() : null;
            }

            return JsonElement.Parse(json);
        }
        catch (Exception failure) when (failure is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Also accepts "true" and "False" as text.</summary>
    public static bool? FlagOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.String when bool.TryParse(value.GetString(), out var flag) => flag,
        _ => null,
    };
}
