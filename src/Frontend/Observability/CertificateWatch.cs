using System.Diagnostics.Metrics;
using System.Globalization;
using MailCluster.Remote.Certificates;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// Warns about certificates that expire soon: in a metric, once a day in the log, and at /health/ready.
/// </summary>
internal sealed class CertificateWatch : IDisposable
{
    private static readonly TimeSpan LookInterval = TimeSpan.FromDays(1);

    private readonly Func<IEnumerable<CertificateInUse>> _inUse;
    private readonly TimeSpan _warning;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly ITimer _timer;

    /// <param name="inUse">Returns the current certificates, which change when one is renewed.</param>
    /// <param name="warning">How long before expiry to warn; zero disables the warning.</param>
    public CertificateWatch(
        Func<IEnumerable<CertificateInUse>> inUse, TimeSpan warning, IMeterFactory meters, TimeProvider time,
        ILogger<CertificateWatch> log)
    {
        _inUse = inUse;
        _warning = warning;
        _time = time;
        _log = log;
        meters.Create(PrometheusExporter.MeterName).CreateObservableGauge(
            "mailcluster.tls.certificate.expiry", Ends, "s",
            "Expiry time of each certificate in use, in seconds since the Unix epoch, by file.");
        _timer = time.CreateTimer(_ => LogExpiring(), null, TimeSpan.Zero, LookInterval);
    }

    /// <summary>One warning for each certificate that expires soon or has expired.</summary>
    public IReadOnlyList<string> Advice
    {
        get
        {
            var now = _time.GetUtcNow();
            return [.. _inUse().Where(one => IsDue(one, now, _warning)).Select(one => Text(one, now))];
        }
    }

    public void Dispose() => _timer.Dispose();

    /// <summary>
    /// The warning period is at most a quarter of the lifetime, because short-lived certificates are renewed late.
    /// </summary>
    public static bool IsDue(CertificateInUse one, DateTimeOffset now, TimeSpan warning)
    {
        var quarter = (one.Until - one.From) / 4;
        return one.Until - now < (quarter < warning ? quarter : warning);
    }

    private static string Text(CertificateInUse one, DateTimeOffset now) => string.Create(
        CultureInfo.InvariantCulture,
        $"the certificate {one.File} {(one.Until > now ? "expires" : "expired")} on {one.Until:yyyy-MM-dd HH:mm} UTC: "
        + $"replace its files, and the node reloads them automatically");

    private void LogExpiring()
    {
        try
        {
            foreach (var advice in Advice)
            {
                ObservabilityLog.CertificateEnds(_log, advice);
            }
        }
        catch (Exception e)
        {
            // Catch everything: an exception on a timer thread would crash the process.
            ObservabilityLog.ResourceUnreadable(_log, "certificate expiry dates", e.Message);
        }
    }

    private IEnumerable<Measurement<double>> Ends() => _inUse().Select(static one => new Measurement<double>(
        one.Until.ToUnixTimeSeconds(), new KeyValuePair<string, object?>("file", one.File)));
}
