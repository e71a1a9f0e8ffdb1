using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>
/// Simulates visits to a JMAP webmail. Each shows the folders and the newest threads, downloads unread messages, marks
/// those of this run as read, and asks for the changes, which must include them.
/// </summary>
internal sealed class JmapClients(RunContext run, ClientPlan plan, OperationMeter meter) : IClients
{
    private const string Screen = """
        "sort": [{"property": "receivedAt", "isAscending": false}], "collapseThreads": true, "limit": 50
        """;

    private const string Listing = """
        "#ids": {"resultOf": "Email/query", "name": "Email/query", "path": "/ids"},
        "properties": ["blobId", "threadId", "keywords", "from", "subject", "receivedAt", "preview", "hasAttachment"]
        """;

    public void Start()
    {
    }

    public void Stop()
    {
    }

    public void Arrive(long intended)
    {
        if (meter.TryBegin(plan.InFlightMax))
        {
            run.Track(VisitAsync(intended));
        }
    }

    private static IEnumerable<JsonNode> Items(JsonNode? array) => (array as JsonArray ?? []).OfType<JsonNode>();

    private async Task VisitAsync(long intended)
    {
        run.Connections++;
        var user = run.Users.Draw(run.Random, plan.Tenant);
        using var http = new HttpConnection(run, user, plan.Tls > 0, meter.Commands);
        var session = new JmapSession(http);
        try
        {
            await session.OpenAsync();
            await ReadAsync(session, http, user);
            meter.End(session.Outcome, run.Loop.Now - intended);
        }
        catch (JsonException)
        {
            meter.End(Outcome.Refused(Stage.Login, Outcome.NotJson), run.Loop.Now - intended);
        }

        run.Connections--;
    }

    private async ValueTask ReadAsync(JmapSession session, HttpConnection http, int user)
    {
        var folders = await session.CallAsync(Stage.List, ("Mailbox/get", "\"ids\": null"));
        var inbox = Items(folders?["list"]).FirstOrDefault(static one => (string?)one["role"] == "inbox")?["id"];
        var emails = await session.CallAsync(
            Stage.Search, ("Email/query", $$""" "filter": {"inMailbox": "{{inbox}}"}, {{Screen}}"""),
            ("Email/get", Listing));
        var update = new JsonObject();
        foreach (var email in
            Items(emails?["list"]).Where(static one => one["keywords"]?["$seen"] is null).Take(plan.RetrieveMax))
        {
            if (await session.DownloadAsync($"{email["blobId"]}") && run.Message.TryFind(http.Body, out var message))
            {
                run.Ledger?.Seen(user, message.Number);
                update[$"{email["id"]}"] = new JsonObject { ["keywords/$seen"] = true };
            }
        }

        var changes = await session.CallAsync(
            Stage.Store, ("Email/set", $"\"update\": {update.ToJsonString()}"),
            ("Email/changes", $"\"sinceState\": {emails?["state"]?.ToJsonString()}"));
        var reported = Items(changes?["updated"]).Concat(Items(changes?["destroyed"])).Select(static id => $"{id}");
        if ((bool?)changes?["hasMoreChanges"] == false
            && update.Select(static one => one.Key).Except(reported).FirstOrDefault() is { } missing)
        {
            run.Contradict($"Email/changes of {run.Users.AddressText(user)} lacks {missing}, which was marked read.");
        }
    }
}
