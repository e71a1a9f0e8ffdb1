using System.Text;
using System.Text.Json.Nodes;

namespace MailCluster.Frontend.Tests.Admin.RouteReference;

/// <summary>Generates docs/routes.md, and a page for each tag of the OpenAPI document.</summary>
internal sealed class RoutePages(JsonNode document)
{
    private const string Notice = "<!-- Generated from the OpenAPI document; a test compares the two. -->";

    private const string Introduction = $"""
        # Routes

        {Notice}

        These pages list every operation of the admin API, as `/openapi/v1.json` describes it.
        [Using the API](admin-api.md) explains tokens, paging and errors, and [Sizes, durations and times](values.md)
        describes values such as `8MiB` and `30d`. A required field must be sent in a request, and is always present in
        an answer.

        | Page | Operations |
        |---|---|

        """;

    private readonly SchemaText _schemas = new(document["components"]!["schemas"]!.AsObject());

    /// <summary>Returns the texts by their paths under docs/.</summary>
    public Dictionary<string, string> Write()
    {
        var pages = new Dictionary<string, string>();
        var index = new StringBuilder(Introduction.ReplaceLineEndings("\n"));
        var tags = ApiOperation.AllOf(document).GroupBy(operation => operation.Tag);
        _schemas.BeginPage("errors.md");
        pages["routes/errors.md"] = WriteErrors();
        foreach (var tag in tags.OrderBy(tag => tag.Key, StringComparer.Ordinal))
        {
            var file = $"{MarkdownText.Anchor(tag.Key)}.md";
            _schemas.BeginPage(file);
            pages[$"routes/{file}"] = WritePage(tag.Key, [.. tag]);
            index.Append($"| [{tag.Key}](routes/{file}) | {tag.Count()} |\n");
        }

        index.Append("\nThe operations share one format of [errors](routes/errors.md).\n");
        pages["routes.md"] = index.ToString();
        return pages;
    }

    private string WriteErrors()
    {
        var type = _schemas.Describe(new JsonObject { ["$ref"] = "#/components/schemas/ProblemDetails" });
        var page = new StringBuilder($"# API: Errors\n\n{Notice}\n\n");
        page.Append($"The body of an error is a {type} object (RFC 9457), with the type `application/problem+json`.\n");
        page.Append("[Error codes](../billing.md#error-codes) explains the values of `code`.\n");
        _schemas.AppendTypes(page);
        return page.ToString();
    }

    private string WritePage(string tag, ApiOperation[] operations)
    {
        var page = new StringBuilder($"# API: {tag}\n\n{Notice}\n\n| Operation | Purpose |\n|---|---|\n");
        foreach (var operation in operations)
        {
            var link = $"[`{operation.Heading}`](#{MarkdownText.Anchor(operation.Heading)})";
            page.Append($"| {link} | {MarkdownText.Of(operation.Definition["summary"])} |\n");
        }

        foreach (var operation in operations)
        {
            AppendOperation(page, operation);
        }

        _schemas.AppendTypes(page);
        return page.ToString();
    }

    private void AppendOperation(StringBuilder page, ApiOperation operation)
    {
        var definition = operation.Definition;
        page.Append($"\n## {operation.Heading}\n\n{MarkdownText.Sentence(definition["summary"])}\n");
        if (definition["description"] is { } description)
        {
            page.Append($"\n{MarkdownText.Sentence(description)}\n");
        }

        AppendParameters(page, definition["parameters"] as JsonArray ?? []);
        page.Append($"\n- Operation id: `{definition["operationId"]}`\n");
        if (definition["requestBody"] is { } request)
        {
            page.Append($"- Request: {DescribeBody(request)}\n");
        }

        var answers = definition["responses"]!.AsObject().OrderBy(answer => answer.Key, StringComparer.Ordinal)
            .ToLookup(answer => answer.Value!["content"]?["application/problem+json"] is not null);
        page.AppendJoin("", answers[false].Select(answer => $"- Answer {answer.Key}: {DescribeBody(answer.Value!)}\n"));
        if (answers.Contains(true))
        {
            page.Append($"- [Errors](errors.md): {string.Join(", ", answers[true].Select(answer => answer.Key))}\n");
        }
    }

    private void AppendParameters(StringBuilder page, JsonArray parameters)
    {
        if (parameters.Count == 0)
        {
            return;
        }

        page.Append("\n| Parameter | In | Type | Required | Description |\n|---|---|---|---|---|\n");
        foreach (var parameter in parameters.OfType<JsonObject>())
        {
            var type = _schemas.Describe(parameter["schema"]);
            var presence = (bool?)parameter["required"] == true ? "yes" : "";
            var meaning = MarkdownText.Of(parameter["description"]);
            page.Append($"| `{parameter["name"]}` | {parameter["in"]} | {type} | {presence} | {meaning} |\n");
        }
    }

    private string DescribeBody(JsonNode message)
    {
        if (message["content"] is not JsonObject { Count: > 0 } content)
        {
            return "no body";
        }

        return string.Join(" or ", content.Select(body =>
            body.Key == "application/json" ? _schemas.Describe(body.Value!["schema"]) : $"`{body.Key}`"));
    }
}
