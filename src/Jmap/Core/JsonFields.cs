namespace MailCluster.Jmap.Core;

/// <summary>
/// Reads the arguments of a call, or the properties of an object. A reader returns null for a field that is missing,
/// null or invalid. Read all fields, and then call a check: it reports the invalid ones and those that were not read.
/// </summary>
internal sealed class JsonFields(JsonObject source)
{
    private readonly HashSet<string> _read = [];
    private readonly List<(string Name, string Problem)> _invalid = [];

    public JsonObject Source => source;

    public JsonNode? Node(string name)
    {
        _read.Add(name);
        return source[name];
    }

    public string? Text(string name) => Read(name, JsonValues.AsText, "must be a string");

    public string RequiredText(string name) => Require(name).Text(name) ?? "";

    public string[]? Texts(string name) => Read(name, JsonValues.AsTexts, "must be an array of strings");

    public bool? Flag(string name) => Read(name, JsonValues.AsFlag, "must be true or false");

    public long? Number(string name, long min = 0, long max = JsonValues.IntMax)
    {
        var number = Read(name, JsonValues.AsNumber, "must be an integer");
        if (number < min || number > max)
        {
            Refuse(name, number < min ? $"must be at least {min}" : $"must be at most {max}");
            return null;
        }

        return number;
    }

    public DateTimeOffset? Date(string name) =>
        Read(name, JsonValues.AsDate, "must be a date such as 2026-10-30T14:12:00+08:00");

    /// <summary>Also accepts a date with another offset.</summary>
    public DateTimeOffset? UtcDate(string name) =>
        Read(name, static node => node.AsDate()?.ToUniversalTime(), "must be a date such as 2026-10-30T06:12:00Z");

    public JsonObject? Map(string name) => Read(name, JsonValues.AsMap, "must be an object");

    public JsonArray? List(string name) => Read(name, static node => node as JsonArray, "must be an array");

    /// <summary>Reads an array of objects.</summary>
    public JsonObject[]? Objects(string name) => Read(
        name, static node => node is JsonArray list && list.All(static item => item is JsonObject)
            ? list.Cast<JsonObject>().ToArray() : null, "must be an array of objects");

    /// <summary>Reads an object whose values are objects, such as "create". Returns nothing if it is missing.</summary>
    public (string Id, JsonObject Value)[] ObjectsById(string name) => Read(
        name, static node => node.AsMap() is { } map && map.All(static pair => pair.Value is JsonObject)
            ? map.Select(static pair => (pair.Key, (JsonObject)pair.Value!)).ToArray() : null,
        "must map ids to objects") ?? [];

    /// <summary>Reads the keys whose value is true. Some clients write false or null for the others.</summary>
    public string[]? Set(string name)
    {
        var map = Map(name);
        if (map?.Any(static pair => pair.Value is not null && pair.Value.AsFlag() is null) == true)
        {
            Refuse(name, "must be an object whose values are all true");
            return null;
        }

        return map?.Where(static pair => pair.Value.AsFlag() == true).Select(static pair => pair.Key).ToArray();
    }

    /// <summary>Accepts these fields with any value.</summary>
    public void Ignore(Func<string, bool> isIgnored) =>
        _read.UnionWith(source.Select(static pair => pair.Key).Where(isIgnored));

    public JsonFields Require(string name)
    {
        if (source[name] is null)
        {
            Refuse(name, "is required");
        }

        return this;
    }

    /// <summary>Accepts immutable and server-set properties of a patched object only with their old values.</summary>
    public void RequireUnchanged(JsonObject current, params IEnumerable<string> names)
    {
        foreach (var name in names.Where(name => !JsonNode.DeepEquals(Node(name), current[name])))
        {
            Refuse(name, "cannot be changed");
        }
    }

    /// <param name="problem">Continues a sentence that starts with the name.</param>
    public void Refuse(string name, string problem) => _invalid.Add((name, problem));

    /// <summary>Returns invalidArguments (RFC 8620 §3.9), or null.</summary>
    public JmapError? CheckArguments() =>
        FindProblem("is not an argument of this method") is { } text ? JmapError.InvalidArguments(text) : null;

    /// <summary>Returns invalidProperties, or null.</summary>
    public JmapError? CheckProperties() => FindProblem("is not a property that can be set") is { } text
        ? JmapError.InvalidProperties(text, _invalid.Select(static one => one.Name)) : null;

    /// <summary>An unknown field that is null is accepted, because typed clients write all their fields.</summary>
    private string? FindProblem(string unknown)
    {
        foreach (var (name, value) in source)
        {
            if (value is not null && _read.Add(name))
            {
                Refuse(name, unknown);
            }
        }

        return _invalid is [var (first, problem), ..] ? $"'{first}' {problem}." : null;
    }

    private T? Read<T>(string name, Func<JsonNode?, T?> convert, string problem)
    {
        var node = Node(name);
        var value = convert(node);
        if (node is not null && value is null)
        {
            Refuse(name, problem);
        }

        return value;
    }
}
