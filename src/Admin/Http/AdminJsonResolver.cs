using System.Collections;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Mvc;

namespace MailCluster.Admin.Http;

/// <summary>
/// Finds the JSON contract of a type in the features' contexts. A node reads strictly: it refuses a member that is
/// missing, unknown or null. The command line uses the contexts directly and ignores unknown members, because the node
/// may be newer.
/// </summary>
internal sealed class AdminJsonResolver : IJsonTypeInfoResolver
{
    public static void Configure(JsonSerializerOptions json)
    {
        json.TypeInfoResolverChain.Insert(0, new AdminJsonResolver());
        json.UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow;
        json.RespectRequiredConstructorParameters = true;
        json.RespectNullableAnnotations = true;
    }

    public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options)
    {
        var contract = AdminFeatures.All.Select(static feature => feature.Json()).Prepend(ProblemJson.Default)
            .Select(context => ((IJsonTypeInfoResolver)context).GetTypeInfo(type, options))
            .FirstOrDefault(static found => found is not null);
        if (contract is { Kind: JsonTypeInfoKind.Object })
        {
            RefuseNullInLists(contract);
        }

        return contract;
    }

    /// <summary>RespectNullableAnnotations does not apply to the elements of a collection.</summary>
    private static void RefuseNullInLists(JsonTypeInfo contract)
    {
        var lists = contract.Properties.Where(static property =>
            property.PropertyType != typeof(string) && property.PropertyType.IsAssignableTo(typeof(IEnumerable)))
            .ToArray();
        if (lists.Length == 0)
        {
            return;
        }

        contract.OnDeserialized = value =>
        {
            foreach (var list in lists)
            {
                if (list.Get?.Invoke(value) is IEnumerable items && items.Cast<object?>().Contains(null))
                {
                    throw new JsonException($"The list \"{list.Name}\" contains null.");
                }
            }
        };
    }
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ProblemDetails))]
internal sealed partial class ProblemJson : JsonSerializerContext;
