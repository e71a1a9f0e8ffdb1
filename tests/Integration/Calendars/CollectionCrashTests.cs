using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

/// <summary>Kills the node that owns a mailbox while clients store events in its calendar.</summary>
[Trait("Group", "calendars")]
[Collection(nameof(Alone))]
public sealed class CollectionCrashTests : IDisposable
{
    private const int WritesBeforeKill = 60;

    private readonly ConcurrentDictionary<int, string> _acknowledged = [];
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false })
    {
        DefaultRequestHeaders =
        {
            Authorization = new(
                "Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Node.User(1)}:{Node.Password(1)}"))),
        },
    };

    private int _sent;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_acknowledged_put_survives_kill_9_of_a_single_node()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        Configure(settings);
        using (Node node = Node.Start(settings))
        {
            await WriteAroundAsync(node, node.KillNow);
        }

        using Node restarted = Node.Start(settings);
        await CheckAsync(restarted);
    }

    [Fact]
    public async Task Every_put_that_another_node_acknowledged_survives_kill_9_of_the_owner()
    {
        using NodeCluster cluster = NodeCluster.Start(2, 1, Configure, isLoopback: true, lease: Lease.Short);
        int owner = cluster.HomeOf(1);
        await WriteAroundAsync(cluster[3 - owner], () => cluster.Kill(owner));
        cluster.WaitUntilBalanced(3 - owner);
        await CheckAsync(cluster[3 - owner]);
    }

    public void Dispose() => _client.Dispose();

    private static void Configure(NodeSettings settings)
    {
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [ { "Endpoint": "127.0.0.1:0", "Tls": "None" } ] }""");
        settings.Root["Dav"] = new JsonObject { ["AllowPlainHttp"] = true };
    }

    /// <summary>Every tenth event is larger than one message between nodes.</summary>
    private static string Event(int number) =>
        $"BEGIN:VCALENDAR\r\nVERSION:2.0\r\nBEGIN:VEVENT\r\nUID:{number}\r\nDTSTART:20300101T100000Z\r\n"
        + $"DESCRIPTION:{new string('x', number % 10 == 0 ? 300_000 : 10)}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";

    private static string Url(Node node, int number) =>
        $"http://{node.Endpoint("web")}/dav/calendars/{Node.User(1)}/default/{number}.ics";

    private async Task WriteAroundAsync(Node node, Action kill)
    {
        TaskCompletionSource enough = new(TaskCreationOptions.RunContinuationsAsynchronously);
        bool isKilled = false;
        Task writers = Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            while (!Volatile.Read(ref isKilled) && await TryPutAsync(node))
            {
                if (_acknowledged.Count >= WritesBeforeKill)
                {
                    enough.TrySetResult();
                }
            }
        }));
        await Task.WhenAny(enough.Task, writers);
        Assert.InRange(_acknowledged.Count, WritesBeforeKill, int.MaxValue);
        kill();
        Volatile.Write(ref isKilled, true);
        await writers;
    }

    private async Task<bool> TryPutAsync(Node node)
    {
        int number = Interlocked.Increment(ref _sent);
        using StringContent content = new(Event(number), Encoding.UTF8, "text/calendar");
        try
        {
            using HttpResponseMessage response = await _client.PutAsync(Url(node, number), content, Cancelled);
            return response.IsSuccessStatusCode && _acknowledged.TryAdd(number, response.Headers.ETag!.Tag);
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    /// <summary>An event that was not acknowledged may be missing, but never damaged.</summary>
    private async Task CheckAsync(Node node)
    {
        Assert.True(await TryPutAsync(node));
        Assert.Distinct(_acknowledged.Values);
        for (int number = 1; number <= _sent; number++)
        {
            using HttpResponseMessage response = await _client.GetAsync(Url(node, number), Cancelled);
            if (_acknowledged.TryGetValue(number, out string? tag) || response.StatusCode != HttpStatusCode.NotFound)
            {
                Assert.Equal(Event(number), await response.Content.ReadAsStringAsync(Cancelled));
                Assert.Equal(tag ?? response.Headers.ETag!.Tag, response.Headers.ETag!.Tag);
            }
        }
    }
}
