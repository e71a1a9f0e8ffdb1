using System.Globalization;
using System.Text;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;
using Microsoft.Extensions.DependencyInjection;
using MimeKit;
using Npgsql;
using Xunit;

namespace MailCluster.Frontend.Tests.Support;

[CollectionDefinition(nameof(SqliteNode))]
public sealed class SqliteNode() : ManagedNode(isCluster: false), ICollectionFixture<SqliteNode>;

[CollectionDefinition(nameof(PostgresNode))]
public sealed class PostgresNode() : ManagedNode(isCluster: true), ICollectionFixture<PostgresNode>;

public sealed class EncryptedNode() : ManagedNode(isCluster: false, hasMasterKey: true, isSealed: true);

/// <summary>A node with IMAP and a configured backup, on either engine. Each test uses a tenant of its own.</summary>
public abstract class ManagedNode(bool isCluster, bool hasMasterKey = false, bool isSealed = false) : IAsyncLifetime
{
    public const string Password = "correct horse";
    public const string BackupName = "nightly";

    /// <summary>All nodes count together, so that a tenant can be copied from one to another.</summary>
    private static int s_names;

    private readonly DirectoryInfo _scratch = Directory.CreateTempSubdirectory("mailcluster-manage-");
    private readonly LoopbackDns _dns = new();
    private readonly string _masterKey = MasterKey.Generate().FileText;

    public RunningNode Running { get; private set; } = null!;

    /// <summary>The connection strings of the store and of its copy. Both are empty on SQLite.</summary>
    public (string Store, string Copy) Databases { get; private set; } = ("", "");

    public LoopbackDns Dns => _dns;

    /// <inheritdoc cref="RunningNode.MayChangeHost"/>
    public bool MayChangeHost { get; init; }

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string BackupFile => Path.Combine(_scratch.FullName, BackupName);

    public async ValueTask InitializeAsync()
    {
        if (isCluster)
        {
            Assert.SkipWhen(PostgresServer.Missing is not null, PostgresServer.Missing ?? "");
            Databases =
                (await PostgresServer.Shared.NewDatabaseAsync(), await PostgresServer.Shared.NewDatabaseAsync());
        }

        Running = await StartAsync("a");
        if (isSealed)
        {
            await OkAsync("passwords seal");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (Running?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _dns.DisposeAsync();
        _scratch.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    /// <summary>Lets a fixture turn on further features.</summary>
    protected virtual void Configure(Dictionary<string, string> settings)
    {
    }

    public async Task<RunningNode> StartAsync(string name)
    {
        var node = new RunningNode
        {
            Resolver = _dns.EndPoint,
            MayChangeHost = MayChangeHost,
            Settings =
            {
                ["Node:Name"] = name,
                ["Imap:Bindings:0:Name"] = "imap",
                ["Imap:Bindings:0:Endpoint"] = "127.0.0.1:0",
                ["Smtp:Bindings:1:Name"] = "submission",
                ["Smtp:Bindings:1:Role"] = "Submission",
                ["Smtp:Bindings:1:Endpoint"] = "127.0.0.1:0",
                ["Web:Bindings:0:Endpoint"] = "127.0.0.1:0",
                ["Web:Bindings:0:Tls"] = "None",
                ["Restore:Directory"] = _scratch.FullName,
            },
        };
        if (isCluster)
        {
            node.Settings["Cluster:Endpoint"] = FreePort.OnLoopback().ToString();
            (node.Settings["Store:Kind"], node.Settings["Store:ConnectionString"]) = ("PostgreSql", Databases.Store);
            node.Settings["Restore:Databases:0:Name"] = BackupName;
            node.Settings["Restore:Databases:0:ConnectionString"] = Databases.Copy;
        }

        if (hasMasterKey)
        {
            var file = Path.Combine(_scratch.CreateSubdirectory("keys").FullName, "master.key");
            await File.WriteAllTextAsync(file, _masterKey, Cancelled);
            node.Settings["Store:MasterKeyFile"] = file;
        }

        Configure(node.Settings);
        await node.InitializeAsync();
        return node;
    }

    /// <summary>Stops the node of a cluster, and starts another one on the same database.</summary>
    public async Task ReplaceAsync(string name)
    {
        await Running.DisposeAsync();
        Running = await StartAsync(name);
    }

    /// <summary>Returns a path that does not exist yet.</summary>
    public string NewPath() => Path.Combine(_scratch.FullName, "work", NewName());

#pragma warning disable CA1822 // tests ask their node for a name, and need not know that all nodes share the counter
    public string NewName() =>
        string.Create(CultureInfo.InvariantCulture, $"t{Interlocked.Increment(ref s_names)}.test");
#pragma warning restore CA1822

    /// <summary>Adds a tenant and a domain of the same name, with the users ann and bob.</summary>
    public Task<string> AddTenantAsync() => AddTenantAsync(NewName());

    public async Task<string> AddTenantAsync(string name)
    {
        await OkAsync($"domain add {name}");
        await OkAsync($"user add ann@{name} --password", Password);
        await OkAsync($"user add bob@{name} --password", Password);
        return name;
    }

    /// <summary>Backs the store up. Returns the options that make the command line read the backup itself.</summary>
    public async Task<string[]> BackUpAsync()
    {
        if (!isCluster)
        {
            SqliteBackup.Write(Running.DataDirectory, BackupFile, isReplacing: true, (_, _) => { }, Cancelled);
            return ["--file", BackupFile];
        }

        var server = PostgresServer.Shared;
        await server.RestoreAsync(NameOf(Databases.Copy), server.Dump(NameOf(Databases.Store)));
        return ["--database", Databases.Copy];

        static string NameOf(string connection) => new NpgsqlConnectionStringBuilder(connection).Database!;
    }

    /// <param name="line">Arguments that are separated by spaces.</param>
    internal Task<CommandRun> RunAsync(string line, params string[] more) =>
        CommandRun.ToAsync(Running, [.. line.Split(' '), .. more]);

    public async Task<string> OkAsync(string line, params string[] more)
    {
        var (cpu, pause) = (Environment.CpuUsage.TotalTime, GC.GetTotalPauseDuration());
        var run = await RunAsync(line, more);

        // After a timeout, these figures tell a busy or paused process from a node that waits.
        Assert.True(run.Code == ExitCode.Done, $"{line}: {run.Error}CPU {Environment.CpuUsage.TotalTime - cpu}, "
            + $"GC {GC.GetTotalPauseDuration() - pause}, {ThreadPool.PendingWorkItemCount} work items waiting");
        return run.Output + run.Error;
    }

    public async Task RefusedAsync(string expected, string line, params string[] more)
    {
        var run = await RunAsync(line, more);
        Assert.Contains(expected, run.Error, StringComparison.Ordinal);
        Assert.NotEqual(ExitCode.Done, run.Code);
    }

    public T Service<T>()
        where T : notnull => Running.Node.Services.GetRequiredService<T>();

    /// <summary>Runs a statement, and returns the first column of its rows, which must be text.</summary>
    public async Task<string[]> SqlAsync(string sql, params object[] values) =>
        [
            .. await Service<ISqlEngine>()
                .WriteAsync(session => session.ListAsync(sql, row => row.Text(0), values), Cancelled),
        ];

    public async Task<ImapClient> LogInAsync(string address, string password = Password, RunningNode? node = null)
    {
        var endpoint = (node ?? Running).Node.Listeners.First(listener => listener.Binding == "imap").Endpoint;

#pragma warning disable CA5359 // The node has a self-signed certificate.
        var client = new ImapClient { ServerCertificateValidationCallback = (_, _, _, _) => true };
#pragma warning restore CA5359
        client.LocalEndPoint = TestClient.EndPoint;
        await client.ConnectAsync(endpoint.Address.ToString(), endpoint.Port, SecureSocketOptions.StartTls, Cancelled);
        await client.AuthenticateAsync(new SaslMechanismPlain(address, password), Cancelled);
        return client;
    }

    /// <summary>Appends messages with the same date to a folder, which is created if it is missing.</summary>
    public async Task AppendAsync(
        string address, string name, string[] bodies, MessageFlags flags = MessageFlags.None, string[]? keywords = null)
    {
        using var client = await LogInAsync(address);
        var folder = client.GetFolder(client.PersonalNamespaces[0]);
        foreach (var level in name.Split('/'))
        {
            folder =
                (await folder.GetSubfoldersAsync(cancellationToken: Cancelled)).FirstOrDefault(one => one.Name == level)
                ?? (await folder.CreateAsync(level, isMessageFolder: true, Cancelled))!;
        }

        foreach (var body in bodies)
        {
            using var text = new MemoryStream(Encoding.UTF8.GetBytes($"Subject: {body[..4]}\r\n\r\n{body}\r\n"));
            using var message = await MimeMessage.LoadAsync(text, Cancelled);
            await folder.AppendAsync(
                new AppendRequest(message, flags, keywords ?? [], new(2024, 3, 5, 6, 7, 8, TimeSpan.Zero)), Cancelled);
        }
    }

    /// <summary>Describes every message as an IMAP client sees it.</summary>
    /// <param name="withUids">Includes UIDVALIDITY and UIDs.</param>
    public async Task<List<string>> DescribeAsync(string address, bool withUids = false)
    {
        using var client = await LogInAsync(address);
        List<string> lines = [];
        foreach (var folder in await client.GetFoldersAsync(client.PersonalNamespaces[0], cancellationToken: Cancelled))
        {
            await folder.OpenAsync(FolderAccess.ReadOnly, Cancelled);
            foreach (var summary in await folder.FetchAsync(
                0, -1, MessageSummaryItems.Fast | MessageSummaryItems.UniqueId, Cancelled))
            {
                await using var body = await folder.GetStreamAsync(summary.UniqueId, "TEXT", Cancelled);
                lines.Add(
                    FormattableString.Invariant($"{folder.FullName} {summary.InternalDate?.ToUnixTimeSeconds()} ")
                    + $"{summary.Flags & ~MessageFlags.Recent} [{string.Join(' ', summary.Keywords.Order())}] "
                    + Convert.ToHexString(await System.Security.Cryptography.SHA256.HashDataAsync(body, Cancelled))[..8]
                    + (withUids ? $" {folder.UidValidity}:{summary.UniqueId}" : ""));
            }
        }

        lines.Sort(StringComparer.Ordinal);
        return lines;
    }
}
