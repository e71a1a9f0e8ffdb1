using System.Collections.Concurrent;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.OpenApi;

namespace MailCluster.Admin.Http.Document;

/// <summary>Names the document's schemas, and remembers the JSON contracts of objects and enums.</summary>
internal sealed class SchemaContracts
{
    private readonly ConcurrentDictionary<string, JsonTypeInfo> _contracts = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, JsonTypeInfo> ByName => _contracts;

    public string? NameOf(JsonTypeInfo contract)
    {
        var name = OpenApiOptions.CreateDefaultSchemaReferenceId(contract);
        if (name is null || !(contract.Kind == JsonTypeInfoKind.Object || contract.Type.IsEnum))
        {
            return name;
        }

        // ASP.NET Core would describe both types with the schema of the first.
        var first = _contracts.GetOrAdd(name, contract).Type;
        if (first != contract.Type)
        {
            throw new InvalidOperationException($"{first} and {contract.Type} have the same schema name.");
        }

        return name;
    }
}
