using System.Diagnostics.Metrics;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Actors.Jobs;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using MailCluster.Storage.Sqlite;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>A single node that packs mail after a second, into a directory, and has no disk cache.</summary>
internal sealed class PackingNode : IDisposable
{
    private Node? _node;

    public PackingNode()
    {
        Settings = new(Workplace) { SeedUsers = 3 };
        Folder = Directory.CreateDirectory(Workplace.File("objects")).FullName;
        ImapNode.Configure(Settings);
        Settings.Root["Jmap"] = JsonNode.Parse("""{ "Enabled": true, "AllowPlainHttp": true }""");
        Settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0", "Tls": "None" }] }""");
        Settings.Root["Store"] = new JsonObject
        {
            ["MasterKeyFile"] = Workplace.Write("master.key", RandomNumberGenerator.GetHexString(64)),
            [nameof(Objects)] = new JsonObject
            {
                ["Directory"] = Folder, ["PackAfter"] = "00:00:01", ["CacheSize"] = 0,
            },
        };
    }

    public Workplace Workplace { get; } = new();

    public NodeSettings Settings { get; }

    /// <summary>The directory of the object store.</summary>
    public string Folder { get; }

    /// <summary>The section Store.Objects of the settings.</summary>
    public JsonObject Objects => Settings.Root["Store"]![nameof(Objects)]!.AsObject();

    public Node Node => _node ?? throw new InvalidOperationException("The node does not run.");

    /// <summary>The part of "store status --json" about packs.</summary>
    public JsonElement Status => Bucket.Json(Node, "store", "status").GetProperty("packing");

    public string[] PackFiles => [.. Directory.GetFiles(Folder, "*-pack-*", SearchOption.AllDirectories).Order()];

    public void Start()
    {
        _node = Node.Start(Settings);
        Settings.SeedUsers = 0;
    }

    public void Stop()
    {
        Assert.Equal(0, Node.Stop());
        Node.Dispose();
        _node = null;
    }

    /// <summary>Also empties the node's memory, which keeps the parts of packs that were read last.</summary>
    public void Restart()
    {
        Stop();
        Start();
    }

    public long Count(string figure) => Status.GetProperty(figure).GetInt64();

    public void WaitUntilPacked(int bodies) =>
        Until.True(
            () => Count("bodies") == bodies, $"{bodies} bodies are packed",
            state: () => $"{Status}{Node.LogForFailure()}");

    /// <summary>Returns the path of the only pack that is in use. Packs that it has replaced are retained.</summary>
    public string FindPackInUse()
    {
        string[] names = Query("SELECT name FROM pack").Split('\n');
        return Path.Combine(Folder, Assert.Single(names));
    }

    public string Query(string sql)
    {
        string database = Path.Combine(Workplace.DataDirectory, "mailcluster.db");
        return Tool.Run("sqlite3", "-readonly", "-cmd", ".timeout 30000", database, sql).Trim();
    }

    /// <summary>Takes the directory away, which the node treats as an outage.</summary>
    public void Unmount() => Directory.Move(Folder, Folder + ".away");

    public void Mount() => Directory.Move(Folder + ".away", Folder);

    public ImapDialogue OpenInbox(int user)
    {
        ImapDialogue imap = new(Node.Endpoint("imaps"), user);
        imap.Ask("SELECT INBOX");
        return imap;
    }

    public Dialogue OpenMaildrop(int user) => Dialogue.Pop3(Node.Pop3, Node.User(user), Node.Password(user));

    public JmapClient NewJmapClient(int user) =>
        new(new($"http://{Node.Endpoint("web")}"), Node.User(user), Node.Password(user));

    /// <summary>Sends one message to several users, whose copies then share its body.</summary>
    public void Deliver(string message, params int[] users)
    {
        using Dialogue smtp = Dialogue.Smtp(Node.Smtp);
        smtp.Ask("MAIL FROM:<sender@elsewhere.test>", "250");
        foreach (int user in users)
        {
            smtp.Ask($"RCPT TO:<{Node.User(user)}>", "250");
        }

        smtp.Ask("DATA", "354");
        smtp.Send(message);
        smtp.Ask(".", "250");
        smtp.Ask("QUIT", "221");
    }

    /// <summary>Runs a command that reads the configuration and needs no running node.</summary>
    public ToolResult RunOffline(params string[] words) =>
        Tool.Try(Programs.MailCluster, null, [.. words, "--config", Settings.WriteConfiguration()]);

    /// <summary>Runs the sweeper's jobs on the stopped node's store. The node would wait many minutes.</summary>
    public async Task EraseRemovedMailAsync()
    {
        Stop();
        await using ServiceProvider services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        SqliteStoreOptions options = new()
        {
            DataDirectory = Workplace.DataDirectory,
            UnreferencedFor = TimeSpan.Zero,
            RunsOwnJobs = false,
        };
        await using (SqliteMailStore store = await SqliteMailStore.OpenAsync(
            options, TimeProvider.System, NullLoggerFactory.Instance, services.GetRequiredService<IMeterFactory>()))
        {
            foreach (Job job in store.Sweeper.Jobs)
            {
                JobStep step = JobStep.More();
                while (step.IsMore)
                {
                    step = await job.Batch(step.Position, TestContext.Current.CancellationToken);
                }
            }
        }

        Start();
    }

    public void Dispose()
    {
        _node?.Dispose();
        Workplace.Dispose();
    }
}
