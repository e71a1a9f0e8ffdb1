using System.Globalization;
using System.Text.Json.Nodes;
using MailCluster.Admin.Operations;
using Microsoft.AspNetCore.Mvc;
using Microsoft.AspNetCore.WebUtilities;

namespace MailCluster.Admin.Http.Document;

/// <summary>Describes the problem details (RFC 9457), and adds the errors that follow from a route's form.</summary>
internal static class ErrorResponses
{
    private const string MediaType = "application/problem+json";

    public static void Apply(JsonObject document)
    {
        document.Schemas()[nameof(ProblemDetails)] = ProblemSchema();
        foreach (var (method, path, operation) in document.Operations())
        {
            if (!path.StartsWith(AdminEndpoints.Prefix, StringComparison.Ordinal))
            {
                continue;
            }

            var responses = operation["responses"]!.AsObject();
            foreach (var status in CommonStatuses(method, operation))
            {
                responses[status.ToString(CultureInfo.InvariantCulture)] ??= Response(status);
            }

            var sorted = responses.OrderBy(static response => response.Key, StringComparer.Ordinal).ToList();
            responses.Clear();
            operation["responses"] = new JsonObject(sorted);
        }
    }

    private static IEnumerable<int> CommonStatuses(string method, JsonObject operation)
    {
        var namesObject = operation["requestBody"] is not null || operation.Parameters().Any(static parameter =>
            (string?)parameter["in"] == "path" || parameter.IsNamed("tenant"));
        if (namesObject)
        {
            yield return StatusCodes.Status404NotFound;
        }

        // The stores refuse changes that collide, and those that the previous release would misread.
        if (method != "get")
        {
            yield return StatusCodes.Status409Conflict;
        }

        if (operation["requestBody"]?["content"]?["application/json"] is not null)
        {
            yield return StatusCodes.Status413PayloadTooLarge;
            yield return StatusCodes.Status415UnsupportedMediaType;
        }

        yield return StatusCodes.Status500InternalServerError;
    }

    private static JsonObject Response(int status) => new()
    {
        ["description"] = ReasonPhrases.GetReasonPhrase(status),
        ["content"] = new JsonObject
        {
            [MediaType] = new JsonObject
            {
                ["schema"] = new JsonObject { ["$ref"] = DocumentNodes.SchemaPrefix + nameof(ProblemDetails) },
            },
        },
    };

    private static JsonObject ProblemSchema()
    {
        var code = Property("string", "The kind of error. It is stable. Treat an unknown code by its status");
        code["enum"] = DocumentNodes.ArrayOf(Words.ConstantsOf(typeof(ErrorCodes)));
        var status = Property("integer", "The status of the response");
        status["format"] = "int32";
        return new()
        {
            ["required"] = DocumentNodes.ArrayOf(["title", "status", AdminResults.CodeField]),
            ["type"] = "object",
            ["properties"] = new JsonObject
            {
                ["type"] = Property("string", "A URL that explains the status"),
                ["title"] = Property("string", "The kind of error, for people. The text may change"),
                ["status"] = status,
                ["detail"] = Property("string", "Names the object, and says what to do. The text may change"),
                ["instance"] = Property("string", "Defined by RFC 9457. This version does not send it"),
                [AdminResults.CodeField] = code,
                ["traceId"] = Property("string", "Identifies the request"),
            },
            ["description"] = "An error (RFC 9457).",
        };
    }

    private static JsonObject Property(string type, string description) =>
        new() { ["type"] = type, ["description"] = description };
}
