using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Admin.Http.Document;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.OpenApi;

namespace MailCluster.Admin.Http;

/// <summary>The OpenAPI document at /openapi/v1.json.</summary>
internal static class AdminDocument
{
    private const string Scheme = "adminToken";

    public static void AddAdminDocument(this IServiceCollection services)
    {
        services.AddSingleton<SchemaContracts>();
        services.AddOpenApi("v1", Configure);
        services.AddOptions<OpenApiOptions>("v1").Configure<SchemaContracts>(
            static (options, contracts) => options.CreateSchemaReferenceId = contracts.NameOf);
    }

    /// <summary>Builds the document once. MapOpenApi would build it for each request, and anybody may ask.</summary>
    public static void MapAdminDocument(this IEndpointRouteBuilder routes)
    {
        var json = new Lazy<Task<byte[]>>(() => Task.Run(() => BuildAsync(routes.ServiceProvider)));
        routes.MapGet("/openapi/v1.json", async context =>
        {
            context.Response.ContentType = "application/json;charset=utf-8";
            await context.Response.Body.WriteAsync(await json.Value, context.RequestAborted);
        }).ExcludeFromDescription();
    }

    private static void Configure(OpenApiOptions options)
    {
        options.OpenApiVersion = OpenApiSpecVersion.OpenApi3_1;
        options.AddDocumentTransformer((document, _, _) =>
        {
            document.Info = new OpenApiInfo
            {
                Title = "MailCluster node",
                Version = "v1",
                Description =
                    "Manages the tenants, domains, users, mailboxes and queue of a running node. Errors are problem "
                    + "details (RFC 9457). Later versions may add routes, fields of responses, and values of enums.",
            };
            document.Servers = [];
            document.Components ??= new OpenApiComponents();
            document.Components.SecuritySchemes ??= new Dictionary<string, IOpenApiSecurityScheme>();
            document.Components.SecuritySchemes[Scheme] = new OpenApiSecurityScheme
            {
                Type = SecuritySchemeType.Http,
                Scheme = "bearer",
                Description =
                    "A token from addToken or, on Http.Endpoint, the content of Http.AdminTokenFile (RFC 6750).",
            };
            return Task.CompletedTask;
        });
        options.AddOperationTransformer((operation, context, _) =>
        {
            if (context.Description.RelativePath?.StartsWith(
                AdminEndpoints.Prefix[1..], StringComparison.Ordinal) == true)
            {
                OpenApiSecuritySchemeReference bearer = new(Scheme, context.Document);
                operation.Security = [new OpenApiSecurityRequirement { [bearer] = [] }];
            }

            return Task.CompletedTask;
        });
    }

    private static async Task<byte[]> BuildAsync(IServiceProvider services)
    {
        var generated = await services.GetRequiredKeyedService<IOpenApiDocumentProvider>("v1")
            .GetOpenApiDocumentAsync();
        var document = JsonNode.Parse(await generated.SerializeAsJsonAsync(OpenApiSpecVersion.OpenApi3_1))!.AsObject();
        var contracts = services.GetRequiredService<SchemaContracts>().ByName;
        ExactTypes.Apply(document);
        ParameterTexts.Apply(document);
        NarrowValues.Apply(document);
        ChoiceTable.Create().Apply(document, contracts);
        ResponseSchemas.Apply(document, contracts);
        ErrorResponses.Apply(document);
        return Encoding.UTF8.GetBytes(document.ToJsonString(new JsonSerializerOptions
        {
            WriteIndented = true,
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        }));
    }
}
