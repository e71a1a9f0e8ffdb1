using System.Text.Json.Nodes;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Jmap;

/// <summary>A client that lists an account once, and then learns only from /changes and /queryChanges.</summary>
/// <param name="client">Returns a connection to any node.</param>
internal sealed class Follower(Func<JmapClient> client, string accountId, Random random)
{
    private static readonly string[] EmailProperties = ["mailboxIds", "keywords", "threadId", "receivedAt", "size"];

    private readonly Dictionary<string, (string State, Dictionary<string, JsonNode> Objects)> _known = [];
    private readonly Dictionary<string, (string State, List<string> Ids)> _queries = [];

    /// <summary>Only after its rights have changed may the client be told to start again.</summary>
    public bool MayRestart { get; set; }

    public Dictionary<string, JsonNode> this[string type] => _known[type].Objects;

    public async Task FollowAndCompareAsync()
    {
        // Unlike Email/changes, this may answer without updating the index, so it comes first.
        var early = await GetAsync("Email", null);
        foreach (string type in ((string[])["Mailbox", "Email", "Thread"]).OrderBy(_ => random.Next()))
        {
            bool hasFollowed = _known.ContainsKey(type) && await FollowAsync(type);
            var fresh = await GetAsync(type, null);
            _known[type] = hasFollowed ? _known[type] : fresh;
            foreach (string id in this[type].Keys.Union(fresh.Objects.Keys))
            {
                (JsonNode? own, JsonNode? listed) =
                    (this[type].GetValueOrDefault(id), fresh.Objects.GetValueOrDefault(id));
                Assert.True(JsonNode.DeepEquals(own, listed), $"{type} {id} is {own} instead of {listed}");
            }

            Assert.Equal(fresh.State, _known[type].State);
        }

        Assert.Equal(this["Email"].Keys.Order(), early.Objects.Keys.Order());
        Assert.Equal(_known["Email"].State, early.State);
        AssertConsistent();
        string inbox = this["Mailbox"].Single(static one => (string?)one.Value["role"] == "inbox").Key;
        await FollowQueryAsync(new { inMailbox = inbox }, collapseThreads: true);
        await FollowQueryAsync(new { inMailbox = inbox }, collapseThreads: false);
        await FollowQueryAsync(new { notKeyword = "$seen" }, collapseThreads: true);
        MayRestart = false;
    }

    private async Task<bool> FollowAsync(string type)
    {
        (string state, Dictionary<string, JsonNode> objects) = _known[type];
        for (int page = 0; page < 1000; page++)
        {
            int maxChanges = random.GetItems([1, 2, 5, 500], 1)[0];
            if (await TryAsync($"{type}/changes", new { accountId, sinceState = state, maxChanges }) is not { } changes)
            {
                return false;
            }

            (string[] created, string[] updated, string[] destroyed) = (
                JmapClient.Texts(changes["created"]), JmapClient.Texts(changes["updated"]),
                JmapClient.Texts(changes["destroyed"]));
            Assert.InRange(created.Length + updated.Length + destroyed.Length, 0, maxChanges);

            // A real client does not fetch an updated object that it has never been told about.
            foreach ((string id, JsonNode one) in
                (await GetAsync(type, [.. created, .. updated.Where(objects.ContainsKey)])).Objects)
            {
                if (changes["updatedProperties"] is JsonArray names && !created.Contains(id))
                {
                    Array.ForEach(JmapClient.Texts(names), name => objects[id][name] = one[name]!.DeepClone());
                }
                else
                {
                    objects[id] = one;
                }
            }

            Array.ForEach(destroyed, id => objects.Remove(id));
            _known[type] = (state = (string)changes["newState"]!, objects);
            if (!(bool)changes["hasMoreChanges"]!)
            {
                return true;
            }
        }

        throw new InvalidOperationException($"{type}/changes does not end.");
    }

    private async Task FollowQueryAsync(object filter, bool collapseThreads)
    {
        object[] sort = [new { property = "receivedAt", isAscending = false }];
        string key = $"{filter} {collapseThreads}";
        JsonNode fresh = await client().CallAsync("Email/query", new { accountId, filter, sort, collapseThreads });
        if (_queries.TryGetValue(key, out var old) && await TryAsync(
            "Email/queryChanges", new { accountId, filter, sort, collapseThreads, sinceQueryState = old.State })
            is { } changes)
        {
            old.Ids.RemoveAll(JmapClient.Texts(changes["removed"]).Contains);
            foreach (JsonNode? added in changes["added"]!.AsArray())
            {
                old.Ids.Insert((int)added!["index"]!, (string)added["id"]!);
            }

            Assert.Equal(JmapClient.Texts(fresh["ids"]), old.Ids);
        }

        _queries[key] = ((string)fresh["queryState"]!, [.. JmapClient.Texts(fresh["ids"])]);
    }

    /// <summary>Threads and counts contain the listed Emails, and so reveal nothing of other folders.</summary>
    private void AssertConsistent()
    {
        Assert.Equal(
            this["Email"].Select(static one => $"{one.Value["threadId"]} {one.Key}").Order(),
            this["Thread"].SelectMany(
                static one => JmapClient.Texts(one.Value["emailIds"]), static (one, id) => $"{one.Key} {id}").Order());
        Assert.All(
            this["Email"].Values.SelectMany(static one => one["mailboxIds"]!.AsObject()),
            folder => Assert.Contains(folder.Key, this["Mailbox"].Keys));
        foreach ((string id, JsonNode folder) in this["Mailbox"])
        {
            JsonNode[] emails = [.. this["Email"].Values.Where(one => one["mailboxIds"]![id] is not null)];
            Assert.Equal(
                (id, emails.Length, emails.Count(static one => one["keywords"]!["$seen"] is null),
                    emails.DistinctBy(static one => $"{one["threadId"]}").Count()),
                (id, (int)folder["totalEmails"]!, (int)folder["unreadEmails"]!, (int)folder["totalThreads"]!));
        }
    }

    private async Task<JsonNode?> TryAsync(string method, object arguments)
    {
        JsonNode result = (await client().SendAsync((method, arguments)))[0]![1]!;
        string? error = (string?)result["type"];
        Assert.True(error is null || (MayRestart && error == "cannotCalculateChanges"), $"{method}: {result}");
        return error is null ? result : null;
    }

    private async Task<(string State, Dictionary<string, JsonNode> Objects)> GetAsync(string type, string[]? ids)
    {
        JsonNode result = await client().CallAsync(
            $"{type}/get", new { accountId, ids, properties = type == "Email" ? EmailProperties : null });
        return ((string)result["state"]!,
            result["list"]!.AsArray().ToDictionary(static one => (string)one!["id"]!, static one => one!));
    }
}
