namespace MailCluster.Jmap.Core;

/// <summary>The arguments and the response of a /get (RFC 8620 §5.1).</summary>
internal sealed class GetCall
{
    private readonly JmapCall _call;

    /// <param name="defaults">The properties to return if the call names none.</param>
    /// <param name="isKnown">Accepts further properties.</param>
    public GetCall(JmapCall call, string[] defaults, Func<string, bool>? isKnown = null)
    {
        _call = call;
        Ids = call.Arguments.Texts("ids")?.Select(call.Request.Resolve).Distinct().ToArray();
        Properties = [.. (call.Arguments.Texts("properties") ?? defaults).Prepend("id").Distinct()];
        if (Properties.Skip(1).FirstOrDefault(name => !defaults.Contains(name) && isKnown?.Invoke(name) != true)
            is { } unknown)
        {
            call.Arguments.Refuse("properties", $"contains the unknown property '{unknown}'");
        }
    }

    /// <summary>The ids without duplicates, or null for all objects.</summary>
    public string[]? Ids { get; }

    /// <summary>Starts with "id".</summary>
    public string[] Properties { get; }

    /// <summary>Call it after reading any further arguments.</summary>
    public JmapError? Check(int idsMax = CoreFeature.MaxObjectsInGet) => _call.Arguments.CheckArguments()
        ?? JmapError.CheckCount(_call.Arguments.List("ids")?.Count, idsMax);

    /// <summary>Keeps only the requested objects and properties, in the order of the request.</summary>
    /// <param name="objects">Each has an "id".</param>
    public MethodResult Respond(string state, IEnumerable<JsonObject> objects)
    {
        var found = objects.ToDictionary(static one => one["id"].AsText()!);
        var (list, missing, wanted) = (new JsonArray(), new List<string>(), Properties.ToHashSet());
        foreach (var id in Ids ?? [.. found.Keys])
        {
            if (!found.TryGetValue(id, out var one))
            {
                missing.Add(id);
                continue;
            }

            for (var index = one.Count - 1; index >= 0; index--)
            {
                if (!wanted.Contains(one.GetAt(index).Key))
                {
                    one.RemoveAt(index);
                }
            }

            list.Add((JsonNode)one);
        }

        return new JsonObject { ["state"] = state, ["list"] = list, ["notFound"] = missing.ToJson() };
    }
}
