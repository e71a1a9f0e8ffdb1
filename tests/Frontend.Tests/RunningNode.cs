using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using MailCluster.Actors.Jobs;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Wiring;
using MailCluster.NodeHost;
using MailCluster.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>A complete node inside the test process, with its own data directory and free ports.</summary>
public sealed class RunningNode : IAsyncLifetime
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("mailcluster-test-");
    private readonly LogBuffer _log = new();
    private Node? _node;
    private SharedState? _hostState;

    internal Node Node => _node!;

    public string DataDirectory => Path.Combine(_directory.FullName, "data");

    public string TokenFile => Path.Combine(DataDirectory, "admin.token");

    /// <summary>The minimum free disk space in bytes. With 0, mail is accepted however full the test disk is.</summary>
    public long MinFreeDisk { get; init; }

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>The DNS resolver of the node. Null means the system's, which no test may query.</summary>
    public IPEndPoint? Resolver { get; init; }

    /// <summary>Additional settings, by their keys under "MailCluster".</summary>
    public Dictionary<string, string> Settings { get; } = [];

    /// <summary>Lets the tests of a fixture leave the host changed. Only for tests of such changes.</summary>
    public bool MayChangeHost { get; init; }

    public Uri Url => new($"http://{Node.Listeners.First(listener => listener.Binding == "http").Endpoint}");

    /// <summary>
    /// Returns the round trips of <paramref name="work"/> and of the prefetches and jobs that it starts, but none of
    /// the background work of earlier commands.
    /// </summary>
    public static async Task<IReadOnlyList<RoundTrip>> RecordAsync(
        PostgresProxy proxy, Func<Task> work, params IReadOnlyList<RunningNode> nodes)
    {
        await Task.WhenAll(nodes.Select(node => node.WaitUntilIdleAsync()));
        return await proxy.RecordAsync(async () =>
        {
            await work();
            await Task.WhenAll(nodes.Select(node => node.WaitUntilIdleAsync(flushesWrites: false)));
        });
    }

    public async ValueTask InitializeAsync()
    {
        var settings = new Dictionary<string, string?>
        {
            ["MailCluster:Smtp:Bindings:0:Name"] = "gateway",
            ["MailCluster:Smtp:Bindings:0:Endpoint"] = "127.0.0.1:0,[::1]:0",
            ["MailCluster:Pop3:Bindings:0:Name"] = "pop3",
            ["MailCluster:Pop3:Bindings:0:Endpoint"] = "127.0.0.1:0",
            ["MailCluster:Http:Endpoint"] = "127.0.0.1:0",
            ["MailCluster:Accounts:AdministratorIterations"] = "4096",
            ["MailCluster:Node:DrainTimeout"] = "00:00:05",
            ["MailCluster:Node:JobDelay"] = "00:00:00",
            ["MailCluster:BackPressure:MinFreeDisk"] = MinFreeDisk.ToString(CultureInfo.InvariantCulture),

            // Other tests keep the machine busy, which must not make this node reject clients.
            ["MailCluster:BackPressure:MaxTurnDelay"] = "00:00:00",
            ["MailCluster:BackPressure:MaxCommitDelay"] = "00:00:00",
        };
        if (Resolver is not null)
        {
            settings["MailCluster:Outbound:Resolvers:0"] = Resolver.ToString();
        }

        foreach (var (key, value) in Settings)
        {
            settings[$"MailCluster:{key}"] = value;
        }

        // The tarpit would cost each refused command five seconds.
        for (var listener = 0; settings.ContainsKey($"MailCluster:Smtp:Bindings:{listener}:Endpoint"); listener++)
        {
            settings.TryAdd($"MailCluster:Smtp:Bindings:{listener}:TarpitInterval", "00:00:00");
            settings.TryAdd($"MailCluster:Smtp:Bindings:{listener}:AuthTarpitInterval", "00:00:00");
        }

        SetLongLimits(settings);
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(settings).Build();
        var options = ConfigurationLoader.Load(configuration, null, DataDirectory).Options;
        if (options.Store.Kind == StoreKind.Sqlite)
        {
            MigratedStore.Prepare(DataDirectory, Time.GetUtcNow());
        }

        ReadyRsaKeys.UseForDkim();
        _node = await Composition.OpenAsync(options, new FailureLog(_log), Time);
        await _node.StartAsync(CancellationToken.None);

        // A node that starts outside of a test belongs to a fixture.
        if (TestContext.Current.Test is null && !MayChangeHost)
        {
            _hostState = HostState.Watch(Node.Services);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _hostState?.Dispose();
        await Node.DisposeAsync();
        _log.Complete();
        _directory.Delete(recursive: true);
    }

    /// <summary>Waits for a line of the log that contains all the texts, and returns the first one.</summary>
    public Task<string> WaitForLogAsync(params string[] texts) => _log.WaitForLineAsync(
        line => texts.All(text => line.Contains(text, StringComparison.Ordinal)), string.Join(" and ", texts));

    /// <summary>Returns everything that the node has logged before this call, by reading up to a marker.</summary>
    public Task<string> LogUpToNowAsync()
    {
        var marker = $"Marker {Guid.NewGuid()}";
        return _log.ReadToMarkerAsync(WriteMarker, line => line.Contains(marker, StringComparison.Ordinal));

        void WriteMarker() =>
            Node.Loggers.CreateLogger("Tests").Log(LogLevel.Information, default, marker, null, (text, _) => text);
    }

    /// <inheritdoc cref="BackgroundWork.WaitUntilIdleAsync"/>
    public async Task WaitUntilIdleAsync(bool flushesWrites = true)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        deadline.CancelAfter(Until.LongestWait);
        await Node.Services.GetRequiredService<BackgroundWork>().WaitUntilIdleAsync(flushesWrites, deadline.Token);
    }

    public HttpClient Client(string? token = null)
    {
        var client = new HttpClient { BaseAddress = Url };
        client.DefaultRequestHeaders.Authorization =
            new AuthenticationHeaderValue("Bearer", token ?? File.ReadAllText(TokenFile).Trim());
        return client;
    }

    private static void SetLongLimits(Dictionary<string, string?> settings)
    {
        foreach (var (section, timeout) in LongLimits.Timeouts)
        {
            if (Has(section))
            {
                settings.TryAdd($"MailCluster:{section}:Timeout", timeout);
            }
        }

        if (Has("Cluster"))
        {
            settings.TryAdd("MailCluster:Cluster:LeaseDuration", "00:01:00");
        }

        bool Has(string section) =>
            settings.Keys.Any(key => key.StartsWith($"MailCluster:{section}:", StringComparison.Ordinal));
    }
}
