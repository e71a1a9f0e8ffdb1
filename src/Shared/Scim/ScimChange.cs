using System.Text.Json;

namespace MailCluster.Shared.Scim;

internal enum ScimVerb
{
    Add,
    Replace,
    Remove,
}

/// <summary>One change of one attribute. POST, PUT and PATCH are all read as a list of these.</summary>
/// <param name="Path">In lower case and without its schema, because names are case-insensitive (RFC 7643 §2.1).</param>
/// <param name="Value">Undefined if the request has none.</param>
internal sealed record ScimChange(ScimVerb Verb, string Path, JsonElement Value)
{
    /// <summary>The longest text of an attribute.</summary>
    public const int TextLengthMax = 500;

    private const string Schemas = "urn:ietf:params:scim:schemas:core:2.0:";

    /// <summary>Null means the same as an attribute that is not assigned (RFC 7643 §2.5).</summary>
    public bool Clears => Verb == ScimVerb.Remove || Value.ValueKind == JsonValueKind.Null;

    /// <summary>The value of an attribute that has only one. Entra may wrap it in a list.</summary>
    public JsonElement Scalar => Value.ValueKind == JsonValueKind.Array && Value.GetArrayLength() == 1
        ? Member(Value[0], "value") : Value;

    public static string PlainPath(string path) => path.Trim().ToLowerInvariant() is var plain
        && plain.StartsWith(Schemas, StringComparison.Ordinal) ? plain[(plain.IndexOf(':', Schemas.Length) + 1)..]
        : plain;

    /// <summary>Reads the body of POST or PUT.</summary>
    public static List<ScimChange> OfResource(JsonElement body) => [.. Expand(ScimVerb.Replace, "", body)];

    /// <summary>Reads the body of PATCH (RFC 7644 §3.5.2). Entra capitalizes "op", and Okta sends no path.</summary>
    /// <param name="changes">After an error it has the valid operations, which may include a deactivation.</param>
    public static ScimError? TryReadPatch(JsonElement body, out List<ScimChange> changes)
    {
        changes = [];
        if (Member(body, "Operations") is not { ValueKind: JsonValueKind.Array } operations)
        {
            return ScimError.Syntax("The request has no list \"Operations\".");
        }

        ScimError? first = null;
        foreach (var operation in operations.EnumerateArray())
        {
            var (path, value) = (PlainPath(TextOf(Member(operation, "path")) ?? ""), Member(operation, "value"));
            if (VerbOf(TextOf(Member(operation, "op"))) is not { } verb)
            {
                first ??= ScimError.Syntax("Each operation needs \"op\": add, replace or remove.");
            }
            else if (path.Length == 0 && verb == ScimVerb.Remove)
            {
                first ??= new(400, "noTarget", "The operation \"remove\" needs a path.");
            }
            else if (verb != ScimVerb.Remove && (path.Length == 0
                ? value.ValueKind != JsonValueKind.Object : value.ValueKind == JsonValueKind.Undefined))
            {
                first ??= ScimError.Value("The operation needs a value. Without a path, it must be an object.");
            }
            else
            {
                changes.AddRange(Expand(verb, path, value));
            }
        }

        return first;
    }

    /// <summary>Returns a member of an object in any letter case, or an undefined value.</summary>
    public static JsonElement Member(JsonElement parent, string name) => parent.ValueKind != JsonValueKind.Object
        ? default : parent.EnumerateObject()
            .Where(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            .Select(static one => one.Value).FirstOrDefault();

    /// <summary>Ids may come as numbers.</summary>
    public static string? TextOf(JsonElement value) =>
        value.ValueKind is JsonValueKind.String or JsonValueKind.Number ? value.ToString() : null;

    /// <summary>Reads the new text of the attribute. It is null if the change clears it.</summary>
    public ScimError? TryText(out string? text)
    {
        var given = Clears ? "" : TextOf(Scalar)?.Trim();
        text = given is "" ? null : given;
        return given is { Length: <= TextLengthMax } && !given.Any(char.IsControl) ? null : ScimError.Value(
            $"The value of {Path} must be a text of at most {TextLengthMax} characters, without control characters.");
    }

    private static ScimVerb? VerbOf(string? text) => text?.ToUpperInvariant() switch
    {
        "ADD" => ScimVerb.Add,
        "REPLACE" => ScimVerb.Replace,
        "REMOVE" => ScimVerb.Remove,
        _ => null,
    };

    private static IEnumerable<ScimChange> Expand(ScimVerb verb, string path, JsonElement value) =>
        path is "" or "name" && value.ValueKind == JsonValueKind.Object
            ? value.EnumerateObject().Where(static member => PlainPath(member.Name).Length > 0).SelectMany(
                member => Expand(verb, PlainPath(path.Length == 0 ? member.Name : $"name.{member.Name}"), member.Value))
            : [new(verb, path, value)];
}
