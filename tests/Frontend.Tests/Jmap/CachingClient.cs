using System.Text.Json.Nodes;
using MailCluster.Testing;
using Xunit;
using static MailCluster.Testing.JmapClient;

namespace MailCluster.Frontend.Tests.Jmap;

/// <summary>Follows an account by /changes and /queryChanges, and compares its caches with fresh listings.</summary>
internal sealed class CachingClient(JmapClient client, string accountId)
{
    private readonly Dictionary<string, (string State, Dictionary<string, string> Objects)> _types = [];
    private readonly Dictionary<string, (string State, List<string> Ids)> _queries = [];

    public async Task FollowAsync(string type, int maxChanges)
    {
        var fresh = await client.CallAsync(
            $"{type}/get",
            new { accountId, properties = type == "Email" ? "threadId mailboxIds keywords".Split() : null });
        var objects = fresh["list"]!.AsArray().ToDictionary(one => (string)one!["id"]!, one => Describe(one));
        if (_types.TryGetValue(type, out var known))
        {
            for (var hasMore = true; hasMore;)
            {
                var page = await client.CallAsync(
                    $"{type}/changes", new { accountId, sinceState = known.State, maxChanges });
                var (created, updated, gone) =
                    (Texts(page["created"]), Texts(page["updated"]), Texts(page["destroyed"]));
                Assert.InRange(created.Length + updated.Length + gone.Length, 0, maxChanges);
                Assert.All(gone.Concat(updated), id => Assert.True(known.Objects.Remove(id), $"{id} is unknown"));
                Assert.All(created.Concat(updated), id => known.Objects.Add(id, objects[id]));
                (known.State, hasMore) = ((string)page["newState"]!, (bool)page["hasMoreChanges"]!);
            }

            Assert.Equal(objects, known.Objects);
            Assert.Equal((string?)fresh["state"], known.State);
        }

        _types[type] = ((string)fresh["state"]!, objects);
    }

    public async Task FollowQueryAsync(string type, string query)
    {
        var arguments = JsonNode.Parse(query.Replace('\'', '"'))!;
        arguments["accountId"] = accountId;
        var fresh = await client.CallAsync($"{type}/query", arguments);
        if (_queries.TryGetValue(type + query, out var known))
        {
            arguments["sinceQueryState"] = known.State;
            var changes = await client.CallAsync($"{type}/queryChanges", arguments);
            known.Ids.RemoveAll(Texts(changes["removed"]).ToHashSet().Contains);
            foreach (var added in changes["added"]!.AsArray())
            {
                known.Ids.Insert((int)added!["index"]!, (string)added["id"]!);
            }

            Assert.Equal(Texts(fresh["ids"]), known.Ids);
            Assert.Equal((string?)fresh["queryState"], (string?)changes["newQueryState"]);
            Assert.Equal(arguments["calculateTotal"] is null ? null : known.Ids.Count, (int?)changes["total"]);
        }

        _queries[type + query] = ((string)fresh["queryState"]!, [.. Texts(fresh["ids"])]);
    }

    private static string Describe(JsonNode? node) => node is JsonObject map
        ? string.Join(' ', map.Select(one => $"{one.Key}({Describe(one.Value)})").Order(StringComparer.Ordinal))
        : node?.ToJsonString() ?? "null";
}
