using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Http.WriteBack;

/// <summary>
/// The differences between a resource and the body that a client has written back. A field that the body omits stays
/// as it is, because the client's types may be older than the field.
/// </summary>
internal sealed class ResourceEdit(
    WriteBackRule rule, ResourceShape shape, JsonObject current, JsonObject body, Caller caller)
{
    /// <summary>The fields that differ. A nested one is written as "storage.value".</summary>
    private readonly List<string> _changed = [];

    private readonly List<string> _ignored = [];

    public JsonObject Current => current;

    /// <summary>The client's copy, with the fields that are ignored.</summary>
    public JsonObject Sent => body;

    /// <summary>The resource with the changes, and with the request fields that the client has added.</summary>
    public JsonObject Wanted { get; } = current.DeepClone().AsObject();

    /// <summary>Compares the body with the resource, and returns the call that makes the changes.</summary>
    public Outcome<RouteCall> Translate()
    {
        if (rule.OmittedMeansNull)
        {
            AddOmittedFields();
        }

        if (Merge(body, Wanted, shape.Response, "") is { } invalid)
        {
            return invalid;
        }

        if (_changed.Find(path => !IsEditable(path.Split('.')[0])) is { } readOnly)
        {
            return RefuseChangeOf(readOnly);
        }

        if (_ignored.Count > 0)
        {
            caller.Warn($"These fields differ, but cannot be set and were ignored: {string.Join(", ", _ignored)}.");
        }

        return _changed.Count > 0 ? rule.Translate(this) : RouteCall.Get;
    }

    /// <summary>Returns whether the field, or a field inside it, has changed.</summary>
    public bool Changes(string field) =>
        _changed.Exists(path => path == field || path.StartsWith($"{field}.", StringComparison.Ordinal));

    public bool Omits(string field) => !body.ContainsKey(field);

    public bool ChangesOnly(string field) => _changed is [var only] && only == field;

    /// <summary>Returns all wanted values that the PUT request has a field for.</summary>
    public JsonObject ToRequest() => Select(static _ => true);

    /// <summary>Returns only the changed values that the PUT request has a field for.</summary>
    public JsonObject ToPartialRequest() => Select(Changes);

    /// <summary>Answers a body whose field says that there is no such resource or state.</summary>
    public Outcome<RouteCall> KeepDespite(string field)
    {
        if (Changes(field))
        {
            return RefuseRemovalBy(field);
        }

        caller.Warn($"Nothing was changed. With this value of \"{field}\", the other fields are not stored.");
        return RouteCall.Get;
    }

    /// <summary>The client has either edited the field, or read it before another change.</summary>
    public static Refusal RefuseChangeOf(string field) => Refusal.Conflict(
        "The field cannot be changed here",
        $"\"{field}\" differs from its present value, and this route cannot change it. Nothing was changed. Read "
        + "the resource again, and leave that field as it is.");

    /// <summary>A write-back never removes a resource or lifts a protective state, because it may be stale.</summary>
    public static Refusal RefuseRemovalBy(string field, string advice = "To remove it, use DELETE.") =>
        Refusal.Conflict(
            "A write-back cannot remove anything",
            $"This value of \"{field}\" would remove what is set now, and the body may be out of date. Nothing was "
            + $"changed. {advice} Otherwise read the resource again.");

    private void AddOmittedFields()
    {
        foreach (var field in shape.Response.Properties)
        {
            if (IsEditable(field.Name) && !rule.Informational.Contains(field.Name))
            {
                body.TryAdd(field.Name, null);
            }
        }
    }

    private bool IsEditable(string field) => shape.FindRequestField(field) is not null || rule.Editable.Contains(field);

    private JsonObject Select(Func<string, bool> isWanted)
    {
        JsonObject request = [];
        foreach (var (name, value) in Wanted)
        {
            if (shape.FindRequestField(name) is not null && isWanted(name))
            {
                request[name] = value?.DeepClone();
            }
        }

        return request;
    }

    /// <param name="prefix">Empty, or the path of a nested object with a dot at its end.</param>
    private Refusal? Merge(JsonObject sent, JsonObject wanted, JsonTypeInfo type, string prefix)
    {
        foreach (var (name, value) in sent)
        {
            Refusal? refusal = null;
            if (ResourceShape.FindField(type, name) is { } field)
            {
                refusal = MergeField(field, value, wanted, prefix + field.Name);
            }
            else if (prefix.Length > 0 || shape.FindRequestField(name) is not { } added)
            {
                refusal = Refusal.Invalid("The request", $"The property '{name}' at $.{prefix}{name} is unknown.");
            }
            else if (value is not null)
            {
                wanted[added] = value.DeepClone();
                _changed.Add(added);
            }

            if (refusal is not null)
            {
                return refusal;
            }
        }

        return null;
    }

    private Refusal? MergeField(JsonPropertyInfo field, JsonNode? value, JsonObject wanted, string path)
    {
        var present = wanted[field.Name];
        if (JsonValues.AreSame(present, value))
        {
            return null;
        }

        if (rule.Informational.Contains(field.Name))
        {
            _ignored.Add(path);
            return null;
        }

        var type = field.Options.GetTypeInfo(field.PropertyType);
        if (type.Kind == JsonTypeInfoKind.Object && present is JsonObject inner && value is JsonObject sent)
        {
            return Merge(sent, inner, type, $"{path}.");
        }

        if (present.IsFlag() && !value.IsFlag())
        {
            return Refusal.Invalid("The request", $"The value at $.{path} must be true or false.");
        }

        wanted[field.Name] = value?.DeepClone();
        _changed.Add(path);
        return null;
    }
}
