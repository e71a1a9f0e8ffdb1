using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.Certificates;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Certificates;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Wiring;
using MailCluster.Remote.Acme;
using MailCluster.Remote.Dns;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Domains.Certificates;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.Certificates;

/// <summary>
/// The ACME services of one node on a real store and resolver, with a mock CA. The clock moves only on request, and the
/// test runs the steps that the background work would run.
/// </summary>
internal sealed class AcmeRig : IAsyncDisposable
{
    public const string Host = "mx.host.test";
    public const string Here = "192.0.2.1";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("mailcluster-test-");
    private readonly ServiceProvider _metrics = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private ServiceProvider? _services;

    private AcmeRig() => Ca = new(Clock);

    public SetClock Clock { get; } = new();

    public MockCa Ca { get; }

    public LoopbackDns Dns { get; } = new();

    public IMailStore Store { get; private set; } = null!;

    public CountingEngine Engine { get; private set; } = null!;

    public string Folder => _folder.FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <param name="settings">Each is KEY=VALUE, with the key under "MailCluster".</param>
    public static Task<AcmeRig> StartAsync(params string[] settings) => StartAsync(isPostgres: false, settings);

    public static async Task<AcmeRig> StartAsync(bool isPostgres, params string[] settings)
    {
        Assert.SkipWhen(isPostgres && PostgresServer.Missing is not null, "needs PostgreSQL");
        var rig = new AcmeRig();
        var meters = rig._metrics.GetRequiredService<IMeterFactory>();
        rig.Store = isPostgres ? await OpenPostgresAsync(meters) : await rig.OpenSqliteAsync(meters);
        rig.Engine = new((rig.Store as SqliteMailStore)?.Engine ?? ((PostgresMailStore)rig.Store).Engine);
        rig.Dns.Add(Host, Here);
        await rig.RestartAsync(settings);
        return rig;
    }

    public static MailClusterOptions Options(string folder, params string[] settings)
    {
        var values = new Dictionary<string, string?>
        {
            ["MailCluster:Node:Name"] = Host,
            ["MailCluster:Acme:DirectoryUrl"] = MockCa.Url,
        };
        foreach (var setting in settings.Select(setting => setting.Split('=', 2)))
        {
            values[$"MailCluster:{setting[0]}"] = setting[1];
        }

        return ConfigurationLoader.Load(new ConfigurationBuilder().AddInMemoryCollection(values).Build(), null, folder)
            .Options;
    }

    /// <summary>Replaces everything that a node keeps in memory.</summary>
    public async Task RestartAsync(params string[] settings)
    {
        await (_services?.DisposeAsync() ?? default);
        var options = Options(Folder, settings);
        var protector = new SecretProtector();
        var encryption = new StoreEncryption(Engine, protector, null, Clock, NullLogger.Instance);
        await encryption.OpenAsync(options.Store.MasterKeyFile, Token);
        var services = new ServiceCollection().AddMetrics().AddLogging();
        services.AddSingleton<TimeProvider>(Clock).AddSingleton<ISqlEngine>(Engine).AddSingleton(protector)
            .AddSingleton(Store.Directory).AddSingleton(Store.Tenants).AddSingleton<DnsMetrics>()
            .AddSingleton(new DnsOptions { Servers = [Dns.EndPoint], Tries = 1, Timeout = TimeSpan.FromSeconds(60) });
        services.AddSingleton(new TrialRestore(options.Restore.IsTrial));
        services.AddAcme(options);
        services.AddSingleton(new AcmeHttp(Ca, Clock));
        services.AddSingleton<CallerDirectory>().AddSingleton<CertificateStore>().AddSingleton<CertificateOperations>();
        services.AddSingleton(provider => new CertificateCache(
            [.. options.Tls.Certificates.Select(
                one => new CertificateFiles(one.Names, one.CertificateFile, one.KeyFile))],
            new([], Path.Combine(Folder, "cert.pem"), Path.Combine(Folder, "key.pem")), "self-signed.test", Clock,
            NullLogger<CertificateCache>.Instance)
        {
            Stored = provider.GetRequiredService<StoredCertificates>(),
            HostNames = [Host],
        });
        _services = services.BuildServiceProvider();
        var acme = Get<AcmeSettings>();
        await Get<CertificateSubjects>().KeepHostsAsync(acme.HostNames, Clock.Now, Clock.Now, Token);
        await Get<AcmeAccountStore>().OpenAsync(acme.Fingerprint, Clock.Now, Token);
    }

    public T Get<T>()
        where T : notnull => _services!.GetRequiredService<T>();

    /// <summary>Adds a domain, as its own tenant, and points these of its names here.</summary>
    public async Task AddDomainAsync(string domain, params string[] labels)
    {
        Assert.Equal(DirectoryChange.Done, await Store.Directory.AddDomainAsync(domain, domain, Token));
        Array.ForEach(labels, label => Dns.Add($"{label}.{Shared.Text.DomainName.ToAscii(domain)}", Here));
    }

    public async Task<Caller> TenantAsync(string name) =>
        new(Role.TenantAdministrator, (await Store.Tenants.FindAsync(name, Token))!.Id, "boss");

    /// <summary>Lets time pass, and takes each step at the time at which it is due.</summary>
    public async Task RunAsync(TimeSpan? duration = null)
    {
        var end = Clock.Now + (duration ?? TimeSpan.FromSeconds(10));
        for (var batches = 0; await Get<CertificateSubjects>().FollowDomainsAsync(Clock.Now, Token); batches++)
        {
            Assert.InRange(batches, 0, 1000);
        }

        var worker = Get<CertificateWorker>();
        for (var steps = 0; ; steps++)
        {
            Assert.InRange(steps, 0, 2000);
            var (row, next) = await worker.ClaimAsync(Token);
            if (row is not null)
            {
                await worker.WorkAsync(row, Token);
            }
            else if (next <= end)
            {
                Clock.Now = next;
            }
            else
            {
                break;
            }
        }

        Clock.Now = end;
        await Get<StoredCertificates>().RefreshAsync(Token);
    }

    public async Task<CertificatesView> ListAsync(Caller? caller = null, bool onlyStuck = false) =>
        (await Get<CertificateOperations>().ListAsync(caller ?? Caller.Host, null, onlyStuck, default, Token)).Value!;

    public async Task<CertificateNameView> StateAsync(string name) =>
        Assert.Single((await ListAsync()).Items.SelectMany(one => one.Names), one => one.Name == name);

    public async Task AssertStateAsync(string name, string state, string why = "")
    {
        var found = await StateAsync(name);
        Assert.True(found.State == state && found.Why.Contains(why, StringComparison.Ordinal), found.ToString());
    }

    public async Task<X509Certificate2> ServedAsync(string name) =>
        (await Get<CertificateCache>().Handshake(null!, new SslClientHelloInfo(name, SslProtocols.Tls13), null, Token))
            .ServerCertificateContext!.TargetCertificate;

    public List<MockCa.Order> OrdersFor(string name) => [.. Ca.Orders.Where(order => order.Names.Contains(name))];

    public async ValueTask DisposeAsync()
    {
        await _services!.DisposeAsync();
        await Store.DisposeAsync();
        await Dns.DisposeAsync();
        await _metrics.DisposeAsync();
        Ca.Dispose();
        _folder.Delete(recursive: true);
    }

    private async Task<IMailStore> OpenSqliteAsync(IMeterFactory meters)
    {
        var options = new SqliteStoreOptions { DataDirectory = Path.Combine(Folder, "data") };
        MigratedStore.Prepare(options.DataDirectory, TimeProvider.System.GetUtcNow());
        return await SqliteMailStore.OpenAsync(options, TimeProvider.System, NullLoggerFactory.Instance, meters);
    }

    private static async Task<IMailStore> OpenPostgresAsync(IMeterFactory meters)
    {
        var connection = await MigratedStore.NewDatabaseAsync(PostgresServer.Shared);
        var database = await PostgresDatabase.OpenAsync(
            connection, TimeProvider.System, NullLoggerFactory.Instance, Token);
        _ = await PostgresServer.Shared.ExecuteAsync(
            "INSERT INTO node (name, incarnation, address, state, lease_until, version, wire_version) "
            + $"VALUES ('a', 1, '127.0.0.1:1', 1, now() + interval '1 hour', 'test', {WireFrames.Version})",
            new Npgsql.NpgsqlConnectionStringBuilder(connection).Database!);
        return await PostgresMailStore.OpenAsync(
            database, new(new(1), new(1)), new() { Silence = TimeSpan.FromSeconds(30) }, TimeProvider.System,
            NullLoggerFactory.Instance, meters, Token);
    }

    /// <summary>Only the date is set. Timeouts run in real time.</summary>
    public sealed class SetClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = new(2030, 1, 1, 0, 0, 0, TimeSpan.Zero);

        public override DateTimeOffset GetUtcNow() => Now;
    }

    public sealed class CountingEngine(ISqlEngine inner) : ISqlEngine
    {
        private int _reads;

        public event Action<ImmutableArray<Notice>> Noticed
        {
            add => inner.Noticed += value;
            remove => inner.Noticed -= value;
        }

        public int Reads => _reads;

        /// <summary>Reads wait for this task, and fail if it fails.</summary>
        public Task Gate { get; set; } = Task.CompletedTask;

        public async ValueTask<T> ReadAsync<T>(
            Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken)
        {
            _ = Interlocked.Increment(ref _reads);
            await Gate;
            return await inner.ReadAsync(read, cancellationToken);
        }

        public Task<T> WriteAsync<T>(Func<ISqlSession, ValueTask<T>> write, CancellationToken cancellationToken) =>
            inner.WriteAsync(write, cancellationToken);

        public Task<T> ChangeAsync<T>(
            DirectoryScope scope, Func<ISqlSession, ValueTask<T>> change, Func<T, ChangeNotice> notice,
            CancellationToken cancellationToken) => inner.ChangeAsync(scope, change, notice, cancellationToken);
    }
}
