using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Diagnosis;

/// <summary>Makes one part of a three-node cluster slow at a time, and reads which one the slow log blames.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
public sealed class SlowLogTests : IAsyncDisposable
{
    private const int Users = 30;

    /// <summary>It is long enough to outweigh the time that a cold node on a busy machine needs besides.</summary>
    private static readonly TimeSpan Fault = TimeSpan.FromSeconds(5);

    private readonly ScriptedFilter _milter;
    private PostgresProxy? _proxy;
    private Task _milterMayAnswer = Task.CompletedTask;
    private int _milterCalls;

    public SlowLogTests() => _milter = new ScriptedFilter(async side =>
    {
        Task mayAnswer = _milterMayAnswer;
        Interlocked.Increment(ref _milterCalls);
        await mayAnswer;
        await ScriptedFilter.Answering()(side);
    });

    [Fact]
    [Trait("Tier", "drill")]
    public async Task A_slow_database_a_slow_milter_and_a_paused_node_are_each_named()
    {
        using NodeCluster cluster = NodeCluster.Start(3, Users, Configure, isLoopback: true);
        cluster.WaitUntilBalanced();
        int local = Enumerable.Range(1, Users).First(user => cluster.HomeOf(user) == 1);
        int remote = Enumerable.Range(1, Users).First(user => cluster.HomeOf(user) == 2);
        cluster[1].Deliver(local, "Subject: first\r\n\r\nbody\r\n");
        cluster[1].Deliver(remote, "Subject: first\r\n\r\nbody\r\n");
        using ImapDialogue here = Select(cluster[1], local);
        using ImapDialogue there = Select(cluster[1], remote);

        // The commit of the second user runs on node 2, and node 1 must still blame the database.
        _proxy!.CommitDelay = Fault;
        string moving = here.Send("MOVE 1 Archive");
        there.Ask("COPY 1 Archive");
        here.ReadTo(moving);
        _proxy.CommitDelay = TimeSpan.Zero;
        Assert.Equal($"database  {Node.User(local)} demo", Blame(cluster[1], "MOVE"));
        Assert.Equal($"database  {Node.User(remote)} demo", Blame(cluster[1], "COPY"));

        _milterMayAnswer = Wait();
        cluster[3].Deliver(local, "Subject: second\r\n\r\nbody\r\n");
        Assert.Equal($"filter {_milter.Address}  ", Blame(cluster[3], "DATA"));

        // Node 2 is paused while one of its own commands waits for the milter, which is not the cause this time.
        TaskCompletionSource resumed = new();
        _milterMayAnswer = resumed.Task;
        int calls = _milterCalls;
        Task delivery = Task.Run(
            () => cluster[2].Deliver(remote, "Subject: third\r\n\r\nbody\r\n"), TestContext.Current.CancellationToken);
        Until.True(() => _milterCalls > calls, "node 2 calls the milter");
        cluster[2].Pause();
        string storing = there.Send("STORE 1 +FLAGS (\\Answered)");
        await Wait();
        resumed.SetResult();
        cluster[2].Resume();
        there.ReadTo(storing);
        await delivery;
        Assert.Equal($"owner {NodeCluster.NameOf(2)} {Node.User(remote)} demo", Blame(cluster[1], "STORE"));
        Assert.Equal("paused   ", Blame(cluster[2], "DATA"));
        cluster[2].WaitForLog("\"event\":1042,");
    }

    public async ValueTask DisposeAsync()
    {
        _proxy?.Dispose();
        await _milter.DisposeAsync();
    }

    /// <summary>The time is the length of a fault, not a wait for a result.</summary>
    private static Task Wait() => Task.Delay(Fault, TimeProvider.System, TestContext.Current.CancellationToken);

    private static ImapDialogue Select(Node node, int user)
    {
        ImapDialogue imap = new(node.Endpoint("imaps"), user);
        imap.Ask("SELECT INBOX");
        imap.Ask("STORE 1 +FLAGS (\\Seen)");
        return imap;
    }

    /// <summary>Returns the cause, the place, the user and the tenant of the last such slow command.</summary>
    private static string Blame(Node node, string command)
    {
        bool IsSlowCommand(string line) => line.Contains("\"event\":1040,", StringComparison.Ordinal)
            && JsonElement.Parse(line).GetProperty("command").GetString() == command;

        node.WaitForLog(IsSlowCommand, $"{command} is logged as slow");
        JsonElement last = JsonElement.Parse(node.LogUpToNow().Split('\n').Last(IsSlowCommand));
        Assert.Equal("ok", last.GetProperty("result").GetString());
        return string.Join(' ', ((string[])["cause", "at", "user", "tenant"]).Select(name => last.GetProperty(name)));
    }

    private void Configure(NodeSettings settings)
    {
        ImapNode.Configure(settings);
        settings.Root["Log"] = new JsonObject { ["Level"] = "Information", ["SlowCommands"] = "00:00:03.5" };
        settings.Gateway["Milters"] = new JsonArray(new JsonObject { ["Address"] = _milter.Address });
        NpgsqlConnectionStringBuilder connection = new((string)settings.Root["Store"]!["ConnectionString"]!);
        _proxy ??= new PostgresProxy(connection.Port);
        settings.Root["Store"]!["ConnectionString"] = _proxy.Through(connection.ConnectionString);
    }
}
