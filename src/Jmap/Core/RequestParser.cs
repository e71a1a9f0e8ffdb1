using System.Text.Json;
using System.Text.Unicode;
using MailCluster.Jmap.Http;

namespace MailCluster.Jmap.Core;

/// <summary>A method call or its response (RFC 8620 §3.2).</summary>
internal sealed record Invocation(string Name, JsonObject Arguments, string Id)
{
    /// <summary>It stays true after the reference has been resolved.</summary>
    public bool HasReferencedIds { get; } = Arguments.ContainsKey("#ids");

    /// <inheritdoc cref="JmapCall.IsImplicit"/>
    public bool IsImplicit { get; init; }
}

/// <summary>The Request object (RFC 8620 §3.3).</summary>
internal sealed record ParsedRequest(string[] Using, Invocation[] Calls, JsonObject? CreatedIds);

internal static class RequestParser
{
    public const int DepthMax = 128;

    /// <summary>A parsed value takes a hundred bytes, however short its text is (invariant I8).</summary>
    private const int TokensMax = 500_000;

    public static (ParsedRequest? Request, Problem? Problem) Parse(ReadOnlySpan<byte> body)
    {
        // RFC 8259 §8.1 lets a parser ignore the byte order mark that some editors write.
        body = body is [0xEF, 0xBB, 0xBF, .. var rest] ? rest : body;
        try
        {
            var options = new JsonDocumentOptions { AllowDuplicateProperties = false, MaxDepth = DepthMax };
            return Scan(body) is { } problem ? (null, problem) : Read(JsonNode.Parse(body, documentOptions: options));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return (null, Problem.Of("notJSON", $"The request is not valid JSON. {e.Message}"));
        }
    }

    /// <summary>Checks the strings for I-JSON (RFC 7493 §2.1) now, because the parser decodes them on use.</summary>
    private static Problem? Scan(ReadOnlySpan<byte> body)
    {
        if (!Utf8.IsValid(body))
        {
            return Problem.Of("notJSON", "The request must be encoded in UTF-8.");
        }

        var reader = new Utf8JsonReader(body, new JsonReaderOptions { MaxDepth = DepthMax });
        for (var tokens = 1; reader.Read(); tokens++)
        {
            if (tokens > TokensMax)
            {
                return Problem.OverLimit("maxSizeRequest", $"A request can have at most {TokensMax} JSON tokens.");
            }

            // This throws for half of a surrogate pair.
            _ = reader.ValueIsEscaped ? reader.GetString() : null;
        }

        return null;
    }

    private static (ParsedRequest?, Problem?) Read(JsonNode? root)
    {
        if (root is not JsonObject request || request["using"].AsTexts() is not { } used
            || request["methodCalls"] is not JsonArray calls)
        {
            return NotRequest("The request must be an object with the arrays 'using' and 'methodCalls'.");
        }

        if (calls.Count > CoreFeature.MaxCallsInRequest)
        {
            return (null, Problem.OverLimit(
                "maxCallsInRequest", $"A request can have at most {CoreFeature.MaxCallsInRequest} calls."));
        }

        Invocation[] read = [.. calls.Select(ReadCall).OfType<Invocation>()];
        var created = request["createdIds"];
        return read.Length < calls.Count ? NotRequest("Each call must be an array of a name, an object and an id.")
            : created is null || (created is JsonObject ids && ids.All(static pair => IsId(pair.Value)))
                ? (new([.. used.Distinct()], read, created?.AsObject()), null)
            : NotRequest("'createdIds' must map creation ids to ids.");
    }

    /// <summary>Every use of a creation id repeats its value, so the length matters (invariant I8).</summary>
    private static bool IsId(JsonNode? value) => value.AsText() is { } id && Ids.IsValid(id);

    private static Invocation? ReadCall(JsonNode? call) =>
        call is JsonArray and [var first, JsonObject arguments, var last]
        && (first.AsText(), last.AsText()) is ({ } name, { } id) ? new(name, arguments, id) : null;

    private static (ParsedRequest?, Problem?) NotRequest(string detail) => (null, Problem.Of("notRequest", detail));
}
