using System.Net;
using System.Text.Json;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Remote.Routing;

namespace MailCluster.Jmap.Records;

/// <summary>The standard methods of a type that has so few objects that each call reads them all.</summary>
internal abstract class RecordType(Journal journal, string name, string capability, params string[] properties)
    : JmapFeature
{
    public string Name => name;

    protected string[] Properties => properties;

    public static IPAddress ClientOf(JmapCall call) =>
        SpecialNetworks.Plain(call.Request.Http.Connection.RemoteIpAddress ?? IPAddress.Loopback);

    /// <summary>Parses stored properties. Invalid JSON, as from an edited export, counts as none.</summary>
    public static JsonObject ParseStored(string? json)
    {
        try
        {
            var parsed = JsonNode.Parse(json ?? "{}", null, new() { AllowDuplicateProperties = false });

            // Writing it finds unpaired surrogates, which the parser leaves for later.
            _ = parsed?.ToJsonString();
            return parsed as JsonObject ?? [];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return [];
        }
    }

    public abstract bool IsIn(JmapAccount account);

    public ValueTask<Snapshot> ReadAsync(JmapAccount account) =>
        journal.ReadAsync(account.Mailbox, name, () => ListAsync(account));

    /// <summary>Stores and pushes the state after a change. If that fails, the next read finds the change.</summary>
    /// <returns>Null if the store is unavailable.</returns>
    public async Task<string?> PublishAsync(JmapAccount account)
    {
        try
        {
            var state = (await ReadAsync(account)).State;
            await journal.AnnounceAsync(account.Mailbox);
            return state;
        }
        catch (StoreUnavailableException)
        {
            return null;
        }
    }

    /// <summary>Returns the properties that the server has added or changed (RFC 8620 §5.3).</summary>
    public static JsonObject Unlike(JsonObject given, JsonObject stored) => new(
        from pair in stored
        where !given.TryGetPropertyValue(pair.Key, out var value) || !JsonNode.DeepEquals(value, pair.Value)
        select KeyValuePair.Create(pair.Key, pair.Value?.DeepClone()));

    protected static bool Contains(JsonNode? text, string? part) =>
        part is null || Comparator.Fold(text.AsText()!).Contains(Comparator.Fold(part), StringComparison.Ordinal);

    /// <summary>The objects and their order must not depend on the caller.</summary>
    protected abstract ValueTask<JsonObject[]> ListAsync(JmapAccount account);

    protected virtual bool ShowsObjects(JmapCall call) => true;

    protected JmapMethod Method(string verb, Func<JmapCall, ValueTask<MethodResult>> run) =>
        new($"{name}/{verb}", capability, run);

    protected JmapMethod Get() => Method("get", async call =>
    {
        var get = new GetCall(call, properties);
        if (get.Check() is { } error)
        {
            return error;
        }

        var snapshot = await ReadAsync(call.Account);
        var result = get.Respond(snapshot.State, ShowsObjects(call) ? snapshot.Objects : []);
        return call.Request.TryReserve(result.Value.Weigh()) ? result : JmapError.ResponseTooLarge;
    });

    protected JmapMethod Changes() => Method("changes", async call =>
    {
        var changes = new ChangesCall(call);
        if (changes.Check() is { } error)
        {
            return error;
        }

        var snapshot = await ReadAsync(call.Account);
        if (snapshot.ChangesSince(changes.SinceState, changes.MaxChanges) is not var (ids, state))
        {
            return JmapError.CannotCalculateChanges;
        }

        var response = !ShowsObjects(call) ? changes.Respond(snapshot.State, [], [], []) : changes.Respond(
            state, ids[Snapshot.Created], [.. ids[Snapshot.Updated], .. ids[Snapshot.Used]], ids[Snapshot.Destroyed],
            state != snapshot.State);
        if (properties.Contains("used"))
        {
            response["updatedProperties"] =
                ids.Count == 1 && ids.Contains(Snapshot.Used) ? new JsonArray("used") : null;
        }

        return response;
    });

    /// <summary>Returns /query and /queryChanges.</summary>
    protected JmapMethod[] Queries(
        string[] conditions, Func<JsonFields, Func<JsonObject, bool>> condition,
        params (string Property, Func<JsonObject, IComparable> Key)[] sorts)
    {
        return
        [
            Method("query", call => RunAsync(
                call, new QueryCall(call),
                static (query, snapshot, ids) => query.Respond(snapshot.State, true, ids, static id => id))),
            Method("queryChanges", call => RunAsync(call, new QueryChangesCall(call), RespondWithChanges)),
        ];

        async ValueTask<MethodResult> RunAsync<T>(
            JmapCall call, T query, Func<T, Snapshot, string[], MethodResult> respond)
            where T : QueryTerms
        {
            var (filter, order) = (query.ReadPredicate(conditions, condition), query.ReadComparer(sorts));
            if (query.Check() is { } error)
            {
                return error;
            }

            var snapshot = await ReadAsync(call.Account);
            var found = snapshot.Objects.Where(one => ShowsObjects(call) && filter(one)).Order(order);
            return respond(query, snapshot, [.. found.Select(static one => one["id"].AsText()!)]);
        }
    }

    /// <summary>Checks the arguments and the state, and runs the changes. Read further arguments first.</summary>
    protected async ValueTask<MethodResult> SetAsync(JmapCall call, Func<SetCall, Snapshot, ValueTask> change)
    {
        var set = new SetCall(call);
        if (set.Check() is { } error)
        {
            return error;
        }

        var before = await ReadAsync(call.Account);
        var hasChanges = set.Create.Objects.Length > 0 || set.Update.Any() || set.Destroy.Any();
        string? claim = null;
        if (set.IfInState is { } expected && (expected != before.State
            || (hasChanges && (claim = await journal.TryClaimAsync(call.Account.Mailbox, name, before)) is null)))
        {
            return JmapError.StateMismatch;
        }

        await change(set, before);
        if (claim is not null && !set.HasSuccesses)
        {
            await journal.ReleaseAsync(call.Account.Mailbox, name, before, claim);
        }

        // The response is complete before the new state is read, because an error would make a client send again.
        var response = call.Fallback = set.Respond(before.State, before.State);
        response["newState"] = await PublishAsync(call.Account) ?? before.State;
        return response;
    }

    private static MethodResult RespondWithChanges(QueryChangesCall query, Snapshot snapshot, string[] found)
    {
        if (snapshot.ChangesSince(query.SinceQueryState) is not var (ids, _))
        {
            return JmapError.CannotCalculateChanges;
        }

        var changed = ids.SelectMany(static kind => kind).ToHashSet();
        return query.Respond(
            snapshot.State, found.Length, [.. changed.Except(ids[Snapshot.Created])],
            [.. found.Select(static (id, index) => (id, index)).Where(one => changed.Contains(one.id))]);
    }
}
