using System.Diagnostics.Metrics;
using System.Globalization;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Tests.Edge;
using MailCluster.Remote.Certificates;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Observability;

public sealed class CertificateWatchTests : IDisposable
{
    private readonly SeededScheduler _time = new(1);
    private readonly ListLog<CertificateWatch> _log = new();
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly List<CertificateInUse> _inUse = [];

    public void Dispose() => _services.Dispose();

    [Fact]
    public void An_expiring_certificate_is_logged_daily_until_it_is_renewed()
    {
        _inUse.Add(Lasting("mail.pem", days: 90));
        using var watch = Watch(TimeSpan.FromDays(14));
        _time.Advance(TimeSpan.FromDays(75));
        Assert.Empty(watch.Advice);
        Assert.Empty(_log.Lines);

        _time.Advance(TimeSpan.FromDays(3));
        Assert.Contains("mail.pem expires on", Assert.Single(watch.Advice), StringComparison.Ordinal);
        Assert.Equal(2, _log.Lines.Count);
        _time.Advance(TimeSpan.FromDays(20));
        Assert.Contains("mail.pem expired on", Assert.Single(watch.Advice), StringComparison.Ordinal);

        _inUse[0] = Lasting("mail.pem", days: 90);
        var said = _log.Lines.Count;
        _time.Advance(TimeSpan.FromDays(5));
        Assert.Empty(watch.Advice);
        Assert.Equal(said, _log.Lines.Count);
    }

    [Fact]
    public void A_short_lived_certificate_warns_in_its_last_quarter_unless_disabled()
    {
        _inUse.Add(Lasting("short.pem", days: 6));
        using var watch = Watch(TimeSpan.FromDays(14));
        using var quiet = Watch(TimeSpan.Zero);
        _time.Advance(TimeSpan.FromDays(4));
        Assert.Empty(watch.Advice);
        _time.Advance(TimeSpan.FromDays(1));
        Assert.Single(watch.Advice);
        Assert.Empty(quiet.Advice);
    }

    [Fact]
    public async Task Certificate_expiry_is_exported_as_a_metric()
    {
        using var exporter = _services.GetRequiredService<IMeterFactory>().Export();
        _inUse.Add(Lasting("mail.pem", days: 90));
        using var watch = Watch(TimeSpan.Zero);
        var end = _inUse[0].Until.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);

        Assert.Contains(
            $"mailcluster_tls_certificate_expiry_seconds{{file=\"mail.pem\"}} {end}",
            await exporter.ScrapeAsync("mailcluster_tls_certificate"));
    }

    private CertificateInUse Lasting(string file, int days) =>
        new(file, _time.Time.GetUtcNow(), _time.Time.GetUtcNow() + TimeSpan.FromDays(days));

    private CertificateWatch Watch(TimeSpan warning) =>
        new(() => _inUse, warning, _services.GetRequiredService<IMeterFactory>(), _time.Time, _log);
}
