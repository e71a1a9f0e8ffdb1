namespace MailCluster.Jmap.Core;

/// <summary>The arguments and the response of a /changes (RFC 8620 §5.2).</summary>
internal sealed class ChangesCall(JmapCall call)
{
    public string SinceState { get; } = call.Arguments.RequiredText("sinceState");

    /// <summary>At most what one /get accepts, because clients pass the ids on by a result reference.</summary>
    public int MaxChanges { get; } =
        (int)Math.Min(call.Arguments.Number("maxChanges", min: 1) ?? int.MaxValue, CoreFeature.MaxObjectsInGet);

    public JmapError? Check() => call.Arguments.CheckArguments();

    public JsonObject Respond(
        string newState, IEnumerable<string> created, IEnumerable<string> updated, IEnumerable<string> destroyed,
        bool hasMore = false) => new()
        {
            ["oldState"] = SinceState,
            ["newState"] = newState,
            ["hasMoreChanges"] = hasMore,
            ["created"] = created.ToJson(),
            ["updated"] = updated.ToJson(),
            ["destroyed"] = destroyed.ToJson(),
        };
}
