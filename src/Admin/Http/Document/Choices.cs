using System.ComponentModel.DataAnnotations;
using System.Globalization;
using System.Linq.Expressions;
using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;

namespace MailCluster.Admin.Http.Document;

/// <summary>
/// Holds the values of the strings that take one of a fixed list of words, and writes them into the document. A
/// request lists the spellings that responses use, although the node reads others too. A type outside this project
/// declares its values with <see cref="AllowedValuesAttribute"/>.
/// </summary>
internal sealed class Choices
{
    private readonly Dictionary<(Type Owner, string Name), string[]> _properties = [];
    private readonly Dictionary<(Type Owner, string Name), string[]> _keys = [];
    private readonly Dictionary<(string Operation, string Name), string[]> _parameters = [];

    /// <summary>Declares the values of a string, or of the items of a list of strings.</summary>
    public void Property<T>(Expression<Func<T, object?>> property, IEnumerable<string> values) =>
        _properties.Add(KeyOf(property), [.. values.Distinct()]);

    /// <summary>Declares the keys that a dictionary can have.</summary>
    public void Keys<T>(Expression<Func<T, object?>> property, IEnumerable<string> keys) =>
        _keys.Add(KeyOf(property), [.. keys]);

    /// <param name="operations">The ids of the operations that have the parameter.</param>
    public void Parameter(string name, IEnumerable<string> values, params string[] operations)
    {
        foreach (var operation in operations)
        {
            _parameters.Add((operation, name), [.. values.Distinct()]);
        }
    }

    /// <exception cref="InvalidOperationException">The document lacks a declared property or parameter.</exception>
    public void Apply(JsonObject document, IReadOnlyDictionary<string, JsonTypeInfo> contracts)
    {
        foreach (var (name, contract) in contracts)
        {
            if (document.Schemas()[name] is JsonObject schema)
            {
                AddValuesOfType(schema, contract);
            }
        }

        var properties = PropertiesOf(document, contracts);
        foreach (var (key, values) in _properties)
        {
            SetValues(properties.GetValueOrDefault(key) ?? throw Missing($"{key.Owner.Name}.{key.Name}"), values);
        }

        foreach (var (key, names) in _keys)
        {
            SetKeys(properties.GetValueOrDefault(key) ?? throw Missing($"{key.Owner.Name}.{key.Name}"), names);
        }

        foreach (var (key, values) in _parameters)
        {
            SetValues(document.Parameter(key.Operation, key.Name)["schema"]!.AsObject(), values);
        }
    }

    private static (Type Owner, string Name) KeyOf<T>(Expression<Func<T, object?>> property) =>
        (typeof(T), ((MemberExpression)property.Body).Member.Name);

    private static Dictionary<(Type Owner, string Name), JsonObject?> PropertiesOf(
        JsonObject document, IReadOnlyDictionary<string, JsonTypeInfo> contracts)
    {
        var schemas =
            from contract in contracts
            from property in contract.Value.Properties
            where property.AttributeProvider is MemberInfo
            let key = (contract.Value.Type, ((MemberInfo)property.AttributeProvider!).Name)
            select (key, document.Schemas()[contract.Key]?["properties"]?[property.Name] as JsonObject);
        return schemas.ToDictionary();
    }

    private static void AddValuesOfType(JsonObject schema, JsonTypeInfo contract)
    {
        if (contract.Type.IsEnum && schema.Types() is ["integer"])
        {
            SetNumbers(schema, contract.Type);
        }

        foreach (var property in contract.Properties)
        {
            if ((property.AttributeProvider as MemberInfo)?.GetCustomAttribute<AllowedValuesAttribute>() is { } allowed)
            {
                SetValues(schema["properties"]![property.Name]!.AsObject(), [.. allowed.Values.OfType<string>()]);
            }
        }
    }

    /// <summary>Describes an enum that is sent as a number. Generators take its names from x-enum-varnames.</summary>
    private static void SetNumbers(JsonObject schema, Type type)
    {
        var names = Enum.GetNames(type);
        var numbers = Array.ConvertAll(
            names, name => Convert.ToInt64(Enum.Parse(type, name), CultureInfo.InvariantCulture));
        schema["enum"] = new JsonArray([.. numbers.Select(static number => (JsonNode)number)]);
        schema["x-enum-varnames"] = DocumentNodes.ArrayOf(names);
        schema["description"] = string.Join(
            ", ", numbers.Zip(names, static (number, name) => FormattableString.Invariant($"{number}: {name}")));
    }

    private static void SetValues(JsonObject schema, string[] values)
    {
        var text = schema["items"] as JsonObject ?? schema;
        var list = DocumentNodes.ArrayOf(values);

        // A value must pass both "type" and "enum".
        if (text.Types().Contains("null"))
        {
            list.Add(null);
        }

        text["enum"] = list;
    }

    private static void SetKeys(JsonObject schema, string[] names)
    {
        var value = schema["additionalProperties"]!;
        schema.Remove("additionalProperties");
        var properties = names.Select(name => KeyValuePair.Create(name, (JsonNode?)value.DeepClone()));
        schema["properties"] = new JsonObject(properties);
    }

    private static InvalidOperationException Missing(string what) =>
        new($"The document has no {what}, for which a choice is declared.");
}
