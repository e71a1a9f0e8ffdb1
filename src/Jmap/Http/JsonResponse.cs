using System.Text.Encodings.Web;
using System.Text.Json;

namespace MailCluster.Jmap.Http;

/// <summary>Writes JSON into the response. Kestrel sends it when the handler returns.</summary>
internal static class JsonResponse
{
    /// <summary>No response is embedded in a page, so text needs no escapes for HTML.</summary>
    private static readonly JsonWriterOptions Options =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    public static void Send(HttpResponse response, JsonNode json, string type = "application/json")
    {
        using var writer = Begin(response, type);
        json.WriteTo(writer);
    }

    public static Utf8JsonWriter Begin(HttpResponse response, string type = "application/json")
    {
        response.ContentType = type;
        return new(response.BodyWriter, Options);
    }
}
