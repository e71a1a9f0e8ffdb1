using System.Globalization;

namespace MailCluster.Jmap.Core;

/// <summary>Takes arguments from the responses to earlier calls (RFC 8620 §3.7).</summary>
internal static class ResultReferences
{
    /// <summary>Each reference may walk through a whole response. No method has this many arguments.</summary>
    private const int PerCallMax = 32;

    /// <summary>Replaces each argument whose name starts with "#".</summary>
    public static JmapError? Resolve(JsonObject arguments, List<Invocation> responses, JmapRequest request)
    {
        var references = arguments.Where(static pair => pair.Key.StartsWith('#')).ToArray();
        if (references.Length > PerCallMax)
        {
            return JmapError.InvalidArguments($"A call can have at most {PerCallMax} result references.");
        }

        foreach (var (key, value) in references)
        {
            if (arguments.ContainsKey(key[1..]))
            {
                return JmapError.InvalidArguments($"The call has both '{key[1..]}' and '{key}'.");
            }

            if (value is not JsonObject reference || reference["path"].AsText() is not { } path
                || (reference["resultOf"].AsText(), reference["name"].AsText()) is not ({ } id, { } name))
            {
                return Invalid($"'{key}' must be an object with 'resultOf', 'name' and 'path'.");
            }

            if (responses.Find(one => one.Id == id) is not { } response || response.Name != name)
            {
                return Invalid($"The call '{id}' has not been answered with '{name}'.");
            }

            var (found, isList) = (new List<JsonNode?>(), false);
            if (JsonPatch.Split(path) is not ["", .. var tokens]
                || !Find(response.Arguments, tokens, found, ref isList))
            {
                return Invalid($"The response to '{id}' has nothing at '{path}'.");
            }

            if (!request.TryReserve(found.Sum(JsonValues.Weigh)))
            {
                return JmapError.ResponseTooLarge;
            }

            arguments.Remove(key);
            arguments[key[1..]] =
                isList ? new JsonArray([.. found.Select(static one => one?.DeepClone())]) : found[0]?.DeepClone();
        }

        return null;
    }

    /// <param name="isList">Becomes true at a "*". The arrays that are found below one are flattened.</param>
    private static bool Find(JsonNode? node, ReadOnlySpan<string> tokens, List<JsonNode?> found, ref bool isList)
    {
        if (tokens is not [var token, .. var rest])
        {
            found.AddRange(isList && node is JsonArray items ? items : Enumerable.Repeat(node, 1));
            return true;
        }

        if (node is not JsonArray array)
        {
            return node is JsonObject map && map.TryGetPropertyValue(token, out var inner)
                && Find(inner, rest, found, ref isList);
        }

        if (token != "*")
        {
            return token is not ['0', _, ..]
                && int.TryParse(token, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
                && index < array.Count && Find(array[index], rest, found, ref isList);
        }

        isList = true;
        foreach (var item in array)
        {
            if (!Find(item, rest, found, ref isList))
            {
                return false;
            }
        }

        return true;
    }

    private static JmapError Invalid(string description) => new("invalidResultReference", description);
}
