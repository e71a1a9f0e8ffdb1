using System.Collections.Concurrent;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Mailboxes.ColdMail;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Secrets;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ObjectStorage;

/// <summary>One S3 server for a test class, whose tests run one at a time and may kill it.</summary>
public sealed class S3Fixture : IDisposable
{
    private S3Server? _server;

    public S3Server Server
    {
        get
        {
            Assert.SkipWhen(S3Server.Missing is not null, S3Server.Missing ?? "");
            return _server ??= new();
        }
    }

    internal ObjectStoreOptions NewBucket(bool isSecure = false) => new(ObjectStoreKind.S3)
    {
        Endpoint = isSecure ? Server.SecureEndpoint : Server.Endpoint,
        CaFile = isSecure ? Server.CaFile : null,
        Bucket = Server.NewBucket(),
        Region = S3Server.Region,
        CredentialsFile = Server.CredentialsFile,
        Timeout = TimeSpan.FromMinutes(1),
    };

    public void Dispose() => _server?.Dispose();
}

/// <summary>Opens the stores of another engine with a data key, sealed bodies and an object store.</summary>
public sealed class SealingEngine : IStoreEngine
{
    private readonly IStoreEngine _inner;
    private readonly S3Fixture? _s3;
    private readonly string _root = Directory.CreateTempSubdirectory("mailcluster-objects-").FullName;
    private readonly DataKey _key = DataKey.Generate();
    private readonly QuietMeters _meters = new();
    private readonly ConcurrentQueue<long> _packReads = [];
    private BodyStorage? _storage;

    /// <param name="s3">If null, the objects are in a directory.</param>
    public SealingEngine(IStoreEngine inner, S3Fixture? s3, bool isSecure = false)
    {
        (_inner, _s3) = (inner, s3);
        Options = s3?.NewBucket(isSecure) ?? new(ObjectStoreKind.Directory)
        {
            Directory = Directory.CreateDirectory(Path.Combine(_root, "bucket")).FullName,
            Timeout = TimeSpan.FromMinutes(1),
        };
    }

    public long NativeOctets => _inner.NativeOctets;

    public string ColumnsQuery => _inner.ColumnsQuery;

    public CollectedLog Log { get; } = new();

    /// <summary>Runs once, just before the next request for bytes of a pack.</summary>
    public Func<Task>? BeforePackRead { get; set; }

    public string CacheDirectory => Path.Combine(_root, "objects-cache");

    internal ObjectStoreOptions Options { get; }

    internal BodyStorage Storage => _storage!;

    public async Task<IMailStore> OpenAsync(TimeProvider time)
    {
        var store = await _inner.OpenAsync(time);
        ((SealedBodyStore)store.Bodies).Secrets.Use(_key, encrypts: true);
        await ConfigureAsync(store, time, Options, sealsAll: true);
        return store;
    }

    /// <summary>Waits until no prefetch is running, and returns the size of each read of a pack.</summary>
    internal async Task<long[]> ListPackReadsAsync()
    {
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(2));
        while (!Storage.Prefetches.IsIdle)
        {
            await polls.WaitForNextTickAsync(TestContext.Current.CancellationToken);
        }

        return [.. _packReads];
    }

    /// <summary>Starts the bodies of an open store with other settings and an empty cache.</summary>
    internal async Task ConfigureAsync(IMailStore store, TimeProvider time, ObjectStoreOptions? objects, bool sealsAll)
    {
        _storage?.Dispose();
        _packReads.Clear();
        _storage = new(
            (SealedBodyStore)store.Bodies, new(_root, objects, sealsAll), new ObjectMetrics(_meters), time, Log,
            objects is null ? null : new WatchedPackReads(BodyStorage.Open(objects), OnPackReadAsync));
        await _storage.StartAsync(store.Committer, CancellationToken.None);
    }

    /// <summary>Kills the S3 server or leaves an empty mount point, for as long as the work runs.</summary>
    public async Task DuringOutageAsync(Func<Task> work)
    {
        var away = Path.Combine(_root, "away");
        (_s3 is null ? Unmount : (Action)_s3.Server.Kill)();
        try
        {
            await work();
        }
        finally
        {
            (_s3 is null ? Mount : (Action)_s3.Server.Start)();
        }

        void Unmount()
        {
            Directory.Move(Options.Directory, away);
            Directory.CreateDirectory(Options.Directory);
        }

        void Mount()
        {
            Directory.Delete(Options.Directory, recursive: true);
            Directory.Move(away, Options.Directory);
        }
    }

    public void Crash() => _inner.Crash();

    public Task RewindAsync(string migration) => _inner.RewindAsync(migration);

    public Task<long> CostAsync(string sql, params object[] values) => _inner.CostAsync(sql, values);

    public Task<string[]> QueryAsync(string sql) => _inner.QueryAsync(sql);

    public Task<int> SweepAsync(IMailStore store) => _inner.SweepAsync(store);

    public void Dispose()
    {
        _storage?.Dispose();
        _meters.Dispose();
        _inner.Dispose();
        Directory.Delete(_root, recursive: true);
    }

    private Task OnPackReadAsync(long octets)
    {
        _packReads.Enqueue(octets);
        var work = BeforePackRead;
        BeforePackRead = null;
        return work?.Invoke() ?? Task.CompletedTask;
    }
}
