using MailCluster.Actors.Jobs;
using MailCluster.Admin.Domains.DnsPublishing;
using MailCluster.Admin.Outbound.Dkim;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Outbound.Dkim;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.Publishing;

/// <summary>
/// A node with the tenant "firm", and its name server, which is also its resolver. The tests move the time and run the
/// jobs. Beside Knot the node uses PostgreSQL, so that both stores are covered.
/// </summary>
internal sealed class PublishingHost : IAsyncDisposable
{
    private readonly ShiftedTime _time = new();
    private readonly RunningNode _node;
    private string _tenantTokenFile = "";

    private PublishingHost(NameServerKind kind)
    {
        Dns = new(kind);
        _node = new() { Resolver = Dns.EndPoint, Time = _time, Settings = { ["Node:Name"] = "mx.host.test" } };
        Mail = new(_node, _time, name => Assert.Single(Dns.Find(name, "TXT")));
    }

    public NameServer Dns { get; }

    public SignedMail Mail { get; }

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    /// <param name="options">The options of "name-server set".</param>
    public static async Task<PublishingHost> StartAsync(NameServerKind kind, string options = "")
    {
        PublishingHost host = new(kind);
        try
        {
            await host.Dns.StartAsync();
            await host.StartNodeAsync(usesPostgres: kind == NameServerKind.Knot);
            await host.OkAsync($"name-server set {host.Dns.EndPoint} {host.Dns.KeyFile} {options}");
            return host;
        }
        catch
        {
            host.Dns.Dispose();
            throw;
        }
    }

    public Task<CommandRun> RunAsync(string line) => CommandRun.ToAsync(_node, WordsOf(line));

    public Task<CommandRun> RunAsTenantAsync(string line) => CommandRun.AsPersonAsync(
        null, [.. WordsOf(line), "--url", _node.Url.ToString(), "--token-file", _tenantTokenFile]);

    public async Task<string> OkAsync(string line)
    {
        var run = await RunAsync(line);
        Assert.True(run.Code == 0, $"{line}: {run.Error}");
        return run.Output;
    }

    public async Task<string> ScrapeAsync()
    {
        using var client = _node.Client();
        return await client.GetStringAsync(new Uri("/metrics", UriKind.Relative), Cancelled);
    }

    public Task AddUserAsync(string address) =>
        CommandRun.ToAsync(_node, "user", "add", address, "--password", SignedMail.Password);

    /// <summary>Moves the time forward, and runs the jobs for keys and records until none has work.</summary>
    public async Task PassAsync(TimeSpan time)
    {
        _time.Shift += time;
        var services = _node.Node.Services;
        var rotation = services.GetRequiredService<DkimRotation>().CreateJob();
        var publishing = services.GetRequiredService<PublishingJob>().CreateJob();
        var activation = services.GetRequiredService<DkimActivation>().CreateJob();
        foreach (var job in (Job[])[rotation, publishing, activation])
        {
            var step = JobStep.More();
            for (var batches = 0; step.IsMore; batches++)
            {
                Assert.True(batches < 20, $"{job.Name} does not come to an end.");
                step = await job.Batch(step.Position, Cancelled);
            }
        }
    }

    public Job CreatePublishingJob(TimeProvider time) =>
        ActivatorUtilities.CreateInstance<PublishingJob>(_node.Node.Services, time).CreateJob();

    public async ValueTask DisposeAsync()
    {
        Mail.Dispose();
        await _node.DisposeAsync();
        Dns.Dispose();
    }

    private static string[] WordsOf(string line) => line.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private async Task StartNodeAsync(bool usesPostgres)
    {
        if (usesPostgres)
        {
            Assert.SkipWhen(PostgresServer.Missing is not null, PostgresServer.Missing ?? "");
            _node.Settings["Cluster:Endpoint"] = FreePort.OnLoopback().ToString();
            _node.Settings["Store:Kind"] = "PostgreSql";
            _node.Settings["Store:ConnectionString"] = await MigratedStore.NewDatabaseAsync(PostgresServer.Shared);
        }

        await _node.InitializeAsync();
        await _node.Node.Services.GetRequiredService<JobRunner>().DisposeAsync();
        await OkAsync("tenant add firm");
        _tenantTokenFile = Path.Combine(_node.DataDirectory, "tenant.token");
        await File.WriteAllTextAsync(_tenantTokenFile, await OkAsync("token add own --tenant firm"), Cancelled);
    }
}
