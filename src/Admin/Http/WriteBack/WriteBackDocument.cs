using System.Net.Mime;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.OpenApi;

namespace MailCluster.Admin.Http.WriteBack;

/// <summary>Adds the GET response to the bodies that the OpenAPI document lists for a PUT route.</summary>
internal sealed class WriteBackDocument : IOpenApiDocumentTransformer
{
    private const string Explanation = "The body can also be the response of GET. Then only the fields that differ "
        + "from the present state are applied, and nothing is removed.";

    public Task TransformAsync(
        OpenApiDocument document, OpenApiDocumentTransformerContext context, CancellationToken cancellationToken)
    {
        foreach (var route in context.DescriptionGroups.SelectMany(static group => group.Items))
        {
            if (route.ActionDescriptor.EndpointMetadata.OfType<WriteBackRule>().SingleOrDefault() is { } rule)
            {
                var operations = document.Paths[$"/{route.RelativePath}"].Operations!;
                Describe(operations[HttpMethod.Put], SchemaOfSuccess(operations[HttpMethod.Get])!, rule);
            }
        }

        return Task.CompletedTask;
    }

    private static void Describe(OpenApiOperation put, IOpenApiSchema resource, WriteBackRule rule)
    {
        put.Description = $"{put.Description} {ExplanationOf(rule)}".TrimStart();
        if (rule.Informational.Length > 0)
        {
            put.Description += $" These fields are ignored: {string.Join(", ", rule.Informational)}.";
        }

        put.RequestBody ??= new OpenApiRequestBody
        {
            Content = new Dictionary<string, IOpenApiMediaType>
            {
                [MediaTypeNames.Application.Json] = new OpenApiMediaType { Schema = resource },
            },
        };
        var body = put.RequestBody.Content![MediaTypeNames.Application.Json] as OpenApiMediaType;
        if (body?.Schema is { } request && !AreSame(request, resource))
        {
            body.Schema = new OpenApiSchema { AnyOf = [request, resource] };
        }

        if (!AreSame(SchemaOfSuccess(put), resource))
        {
            put.Responses!.TryAdd("204", new OpenApiResponse { Description = "No Content" });
        }
    }

    private static string ExplanationOf(WriteBackRule rule) => rule switch
    {
        { IgnoresEdits: true } => "The body is optional. If it is the response of GET, nothing changes.",
        { OmittedMeansNull: true } => $"{Explanation} An omitted field means null.",
        _ => $"{Explanation} Omitted fields stay as they are.",
    };

    private static IOpenApiSchema? SchemaOfSuccess(OpenApiOperation operation) =>
        operation.Responses!.GetValueOrDefault("200")?.Content![MediaTypeNames.Application.Json].Schema;

    private static bool AreSame(IOpenApiSchema? one, IOpenApiSchema other) =>
        one is OpenApiSchemaReference first && other is OpenApiSchemaReference second
        && first.Reference.Id == second.Reference.Id;
}
