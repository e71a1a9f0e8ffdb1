namespace MailCluster.Jmap.Core;

/// <summary>The window and the response of a /query (RFC 8620 §5.5).</summary>
internal sealed class QueryCall(JmapCall call) : QueryTerms(call)
{
    /// <summary>It is this high because some clients, such as aerc, list a whole folder and never page.</summary>
    private const int LimitMax = 500_000;

    private const int BytesPerId = 100;

    private readonly JmapRequest _request = call.Request;
    private readonly long? _limit = call.Arguments.Number("limit");

    public long Position { get; } = call.Arguments.Number("position", -JsonValues.IntMax) ?? 0;

    public string? Anchor { get; } = call.Arguments.Text("anchor") is { } id ? call.Request.Resolve(id) : null;

    public long AnchorOffset { get; } = call.Arguments.Number("anchorOffset", -JsonValues.IntMax) ?? 0;

    public bool CalculateTotal { get; } = call.Arguments.Flag("calculateTotal") ?? false;

    public int Limit => (int)Math.Min(_limit ?? LimitMax, LimitMax);

    /// <summary>Cuts the window from the sorted results.</summary>
    /// <param name="results">All results, or with <paramref name="total"/> those up to the end of the window.</param>
    public MethodResult Respond<T>(
        string queryState, bool canCalculateChanges, IReadOnlyList<T> results, Func<T, string> idOf, long? total = null)
    {
        var start = Position >= 0 ? Position : (total ?? results.Count) + Position;
        if (Anchor is not null)
        {
            var index = results.TakeWhile(one => idOf(one) != Anchor).Count();
            if (index == results.Count)
            {
                return new JmapError("anchorNotFound");
            }

            start = index + AnchorOffset;
        }

        var ids = results.Skip((int)Math.Clamp(start, 0, results.Count)).Take(Limit).Select(idOf).ToJson();
        var response = new JsonObject
        {
            ["queryState"] = queryState,
            ["canCalculateChanges"] = canCalculateChanges,
            ["position"] = Math.Clamp(start, 0, JsonValues.IntMax),
            ["ids"] = ids,
        };
        if (CalculateTotal)
        {
            response["total"] = total ?? results.Count;
        }

        if (_limit > LimitMax || (_limit is null && ids.Count == LimitMax))
        {
            response["limit"] = LimitMax;
        }

        return _request.TryReserve((long)ids.Count * BytesPerId) ? response : JmapError.ResponseTooLarge;
    }
}

/// <summary>The arguments and the response of a /queryChanges (RFC 8620 §5.6).</summary>
internal sealed class QueryChangesCall(JmapCall call) : QueryTerms(call)
{
    private readonly JmapRequest _request = call.Request;

    public string SinceQueryState { get; } = call.Arguments.RequiredText("sinceQueryState");

    public long? MaxChanges { get; } = call.Arguments.Number("maxChanges");

    public string? UpToId { get; } = call.Arguments.Text("upToId");

    public bool CalculateTotal { get; } = call.Arguments.Flag("calculateTotal") ?? false;

    /// <param name="added">In ascending order of the index.</param>
    public MethodResult Respond(
        string newQueryState, long total, IReadOnlyCollection<string> removed,
        IReadOnlyCollection<(string Id, int Index)> added)
    {
        if (removed.Count + added.Count > MaxChanges)
        {
            return new JmapError("tooManyChanges");
        }

        var response = new JsonObject
        {
            ["oldQueryState"] = SinceQueryState,
            ["newQueryState"] = newQueryState,
            ["removed"] = removed.ToJson(),
            ["added"] = new JsonArray(
                [.. added.Select(static one => new JsonObject { ["id"] = one.Id, ["index"] = one.Index })]),
        };
        if (CalculateTotal)
        {
            response["total"] = total;
        }

        return _request.TryReserve(response.Weigh()) ? response : JmapError.CannotCalculateChanges;
    }
}
