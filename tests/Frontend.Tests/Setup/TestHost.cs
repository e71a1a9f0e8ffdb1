using System.Diagnostics.Metrics;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Frontend.Tests.Setup;

/// <summary>A temporary directory for a configuration and a store.</summary>
internal sealed class TestHost : IDisposable
{
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();

    public string Root { get; } = Directory.CreateTempSubdirectory("mailcluster-test-").FullName;

    public string Config => Path.Combine(Root, "mailcluster.json");

    public string DataDirectory => Path.Combine(Root, "data");

    public string MasterKeyFile => Path.Combine(Root, "master.key");

    /// <summary>Runs init for mx.example.org and example.org, unless the arguments name others.</summary>
    public Task<CommandRun> InitAsync(params string[] arguments)
    {
        (string Option, string Value)[] defaults =
            [("--host", "mx.example.org"), ("--domain", "example.org"), ("--config", Config)];
        return CommandRun.AsPersonAsync(null,
        [
            "init", .. arguments,
            .. defaults.Where(one => !arguments.Contains(one.Option))
                .SelectMany(one => new[] { one.Option, one.Value }),
        ]);
    }

    /// <summary>Opens the store as a node does, with the master key if there is one.</summary>
    public async Task<SqliteMailStore> OpenStoreAsync()
    {
        var store = await SqliteMailStore.OpenAsync(
            new SqliteStoreOptions { DataDirectory = DataDirectory }, TimeProvider.System, NullLoggerFactory.Instance,
            _services.GetRequiredService<IMeterFactory>());
        if (File.Exists(MasterKeyFile))
        {
            var encryption = new StoreEncryption(
                store.Engine, store.Secrets, null, TimeProvider.System, NullLogger.Instance);
            await encryption.OpenAsync(MasterKeyFile, CancellationToken.None);
        }

        return store;
    }

    public void Dispose()
    {
        _services.Dispose();
        Directory.Delete(Root, recursive: true);
    }
}
