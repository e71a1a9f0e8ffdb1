namespace MailCluster.Jmap.Core;

/// <summary>The error of a method (RFC 8620 §3.6.2), or of one object in a /set (§5.3).</summary>
internal sealed record JmapError(string Type, string? Description = null)
{
    public static readonly JmapError AccountNotFound = new("accountNotFound");
    public static readonly JmapError CannotCalculateChanges = new("cannotCalculateChanges");
    public static readonly JmapError StateMismatch = new("stateMismatch");
    public static readonly JmapError NotFound = new("notFound");

    public static readonly JmapError Unavailable = new(
        "serverUnavailable", "The mail store is temporarily unavailable. Try again later.");

    public static readonly JmapError PartialFail = new(
        "serverPartialFail", "The call was interrupted, and some of its changes may have been made.");

    public static readonly JmapError ResponseTooLarge = new(
        "requestTooLarge", "The response would be too large. Ask for fewer objects or properties.");

    private (string Name, JsonNode Value)[] Details { get; init; } = [];

    public static JmapError InvalidArguments(string description) => new("invalidArguments", description);

    public static JmapError Forbidden(string description) => new("forbidden", description);

    public static JmapError InvalidProperties(string description, params IEnumerable<string> properties) =>
        new JmapError("invalidProperties", description).With("properties", properties.Distinct().ToJson());

    public static JmapError TooManyObjects(int limit) =>
        new("requestTooLarge", $"One call can handle at most {limit} objects.");

    public static JmapError? CheckCount(int? objects, int limit) => objects > limit ? TooManyObjects(limit) : null;

    /// <summary>Adds a further property, such as "existingId".</summary>
    public JmapError With(string name, JsonNode value) => this with { Details = [.. Details, (name, value)] };

    public JsonObject ToJson()
    {
        var json = new JsonObject { ["type"] = Type };
        if (Description is not null)
        {
            json["description"] = Description;
        }

        foreach (var (name, value) in Details)
        {
            json[name] = value.DeepClone();
        }

        return json;
    }
}

/// <summary>An object or an error. The default value is a success with nothing to report.</summary>
internal readonly record struct MethodResult(JsonObject? Value, JmapError? Error)
{
    public static implicit operator MethodResult(JsonObject? value) => new(value, null);

    public static implicit operator MethodResult(JmapError? error) => new(null, error);
}
