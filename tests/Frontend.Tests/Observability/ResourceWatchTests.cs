using System.Diagnostics.Metrics;
using System.Text.Json;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Xunit;

namespace MailCluster.Frontend.Tests.Observability;

/// <summary>Tests the resource monitor in virtual time, with files that the test writes.</summary>
public sealed class ResourceWatchTests : IDisposable
{
    private const long Wanted = 1_000_000;

    private readonly SeededScheduler _scheduler = new(1);
    private readonly FakeMemory _files = new();
    private readonly Lines _lines = new();
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private Func<DiskReading> _disk = () => new(Wanted * 10, 0);
    private Action _release = () => { };

    public void Dispose()
    {
        _files.Dispose();
        _services.Dispose();
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-12")]
    public void Low_disk_space_is_detected_within_a_second_and_clears_when_freed()
    {
        using var watch = Watch();
        Assert.False(watch.IsShort);

        _disk = () => new(Wanted - 1, 0);
        Assert.False(watch.IsShort);
        _scheduler.Advance(ResourceWatch.LookInterval);
        Assert.True(watch.IsShort);
        Assert.Equal("999999 bytes of disk space are free, and the minimum is 1000000", watch.Reason);

        _disk = () => new(Wanted + 1, 0); // not enough to recover: hysteresis prevents flapping
        _scheduler.Advance(ResourceWatch.LookInterval * 10);
        Assert.True(watch.IsShort);

        _disk = () => new(Wanted * 2, 0);
        _scheduler.Advance(ResourceWatch.LookInterval);
        Assert.False(watch.IsShort);
        Assert.Null(watch.Reason);
        Assert.Equal([2500, 2501], _lines.Events);
    }

    [Fact]
    public void A_shortage_is_detected_at_startup()
    {
        _disk = () => new(0, 0);

        using var watch = Watch();

        Assert.True(watch.IsShort);
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-12")]
    public void A_full_container_is_low_on_memory_although_the_process_is_small()
    {
        _files.Second("/mail");
        _files.Write("sys/fs/cgroup/mail/memory.max", "1000000000");
        _files.Write("sys/fs/cgroup/mail/memory.stat", "inactive_file 100000000\nactive_file 0\n");
        _files.Write("sys/fs/cgroup/mail/memory.current", "1000000000");
        using var watch = Watch();
        Assert.False(watch.IsShort);

        _files.Write("sys/fs/cgroup/mail/memory.stat", "inactive_file 900000\nactive_file 100000\n");
        _scheduler.Advance(ResourceWatch.LookInterval);
        Assert.Contains("999000000 of 1000000000", watch.Reason, StringComparison.Ordinal);

        _files.Write("sys/fs/cgroup/mail/memory.current", "500000000");
        _scheduler.Advance(ResourceWatch.LookInterval);
        Assert.False(watch.IsShort);
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-12")]
    public void A_process_above_its_limit_is_low_on_memory()
    {
        using var watch = Watch(maxProcessMemory: 64 * 1024 * 1024);
        Assert.False(watch.IsShort);

        _files.Process(kibibytes: 65_537);
        _scheduler.Advance(ResourceWatch.LookInterval);

        Assert.Contains("67109888 bytes of memory, and the limit is 67108864", watch.Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(62_000, 0)] // below 95 %
    [InlineData(63_000, 1)]
    [InlineData(70_000, 1)]
    public async Task Reclaimable_memory_does_not_block_mail(long kibibytes, int releases)
    {
        using var exporter = _services.GetRequiredService<IMeterFactory>().Export();
        _release = () => _files.Process(kibibytes: 50_000);
        using var watch = Watch(maxProcessMemory: 64 * 1024 * 1024);

        _files.Process(kibibytes);
        _scheduler.Advance(ResourceWatch.LookInterval * 100);

        Assert.Empty(_lines.Events);
        Assert.Contains($"memory_releases_total {releases}\n", await exporter.ScrapeAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_process_that_stays_just_below_its_limit_after_a_peak_accepts_mail_again()
    {
        _files.Process(kibibytes: 70_000);
        using var watch = Watch(maxProcessMemory: 64 * 1024 * 1024);
        for (var peak = 0; peak < 2; peak++)
        {
            _files.Process(kibibytes: 70_000);
            _scheduler.Advance(ResourceWatch.LookInterval);
            _files.Process(kibibytes: 65_000);
            _scheduler.Advance(ResourceWatch.LookInterval * 4);
            Assert.True(watch.IsShort);
        }

        _scheduler.Advance(ResourceWatch.LookInterval);
        Assert.False(watch.IsShort);
    }

    [Fact]
    public void Memory_reclamation_backs_off_while_it_does_not_help()
    {
        List<double> seconds = [];
        var start = _scheduler.Time.GetTimestamp();
        _release = () => seconds.Add(_scheduler.Time.GetElapsedTime(start).TotalSeconds);
        _files.Process(kibibytes: 70_000);
        using var watch = Watch(maxProcessMemory: 64 * 1024 * 1024);

        _scheduler.Advance(TimeSpan.FromSeconds(250));
        Assert.True(watch.IsShort);
        _files.Process(kibibytes: 50_000);
        _scheduler.Advance(TimeSpan.FromSeconds(149));
        Assert.False(watch.IsShort);
        _files.Process(kibibytes: 70_000);
        _scheduler.Advance(TimeSpan.FromSeconds(40));

        Assert.Equal([0, 10, 30, 70, 150, 230, 400, 410, 430], seconds);
    }

    [Fact]
    public void An_unreadable_figure_is_logged_once_and_blocks_nothing()
    {
        _disk = () => throw new IOException("gone");
        _files.Write("proc/meminfo", "nothing that is known\n");
        _files.Write("proc/self/status", "");

        using var watch = Watch();
        _scheduler.Advance(ResourceWatch.LookInterval * 100);

        Assert.False(watch.IsShort);
        Assert.Equal([2502, 2502, 2502], _lines.Events);
    }

    [Fact]
    public void A_failed_reading_is_unknown_and_does_not_stop_the_watch()
    {
        using var watch = Watch();
        _disk = () => throw new InvalidOperationException("Nobody expected that.");

        _scheduler.Advance(ResourceWatch.LookInterval * 3);
        Assert.False(watch.IsShort);
        Assert.Equal([2502], _lines.Events);

        _disk = () => new(0, 0);
        _scheduler.Advance(ResourceWatch.LookInterval);
        Assert.True(watch.IsShort);
    }

    [Fact]
    public async Task Resource_figures_are_exported_as_metrics()
    {
        using var exporter = _services.GetRequiredService<IMeterFactory>().Export();
        _disk = () => new(100, 7);

        using var watch = Watch();
        var text = await exporter.ScrapeAsync();

        Assert.Contains("mailcluster_resource_disk_free_bytes 107\n", text, StringComparison.Ordinal);
        Assert.Contains("memory_used_bytes{scope=\"process\"} 51200000\n", text, StringComparison.Ordinal);
        Assert.Contains("memory_used_bytes{scope=\"whole\"} 12288000000\n", text, StringComparison.Ordinal);
        Assert.Contains("short{resource=\"disk\"} 1\n", text, StringComparison.Ordinal);
        Assert.Contains("short{resource=\"memory\"} 0\n", text, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-12")]
    public async Task A_node_low_on_resources_stays_ready_and_reports_which()
    {
        await using var node = new RunningNode { MinFreeDisk = long.MaxValue };
        await node.InitializeAsync();
        using var client = new HttpClient { BaseAddress = node.Url };

        using var ready = await client.GetAsync("/health/ready", TestContext.Current.CancellationToken);

        Assert.True(ready.IsSuccessStatusCode);
        using var json =
            JsonDocument.Parse(await ready.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
        Assert.Equal("degraded", json.RootElement.GetProperty("status").GetString());
        Assert.Contains("bytes of disk space are free",
            Assert.Single(json.RootElement.GetProperty("reasons").EnumerateArray()).GetString(),
            StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    public async Task A_node_that_sheds_connections_stays_ready_and_reports_it()
    {
        await using var node = new RunningNode { Settings = { ["BackPressure:MaxCommitDelay"] = "00:00:20" } };
        await node.InitializeAsync();
        using var client = new HttpClient { BaseAddress = node.Url };
        var gate = node.Node.Services.GetRequiredService<OverloadGate>();
        var cancelled = TestContext.Current.CancellationToken;
        string text;
        do
        {
            // The delay must last for a second before the node counts as overloaded.
            gate.NoteCommit(TimeSpan.FromMinutes(1));
            text = await client.GetStringAsync("/health/ready", cancelled);
        }
        while (!text.Contains("are rejected", StringComparison.Ordinal));

        using var json = JsonDocument.Parse(text);
        Assert.Equal("degraded", json.RootElement.GetProperty("status").GetString());
    }

    private ResourceWatch Watch(long? maxProcessMemory = null) => new(
        new BackPressureOptions(Wanted, maxProcessMemory), () => _disk(), () => _release(), _files.Root,
        _services.GetRequiredService<IMeterFactory>(), _scheduler.Time, _lines);

    private sealed class Lines : ILogger<ResourceWatch>
    {
        public List<int> Events { get; } = [];

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => Events.Add(eventId.Id);
    }
}
