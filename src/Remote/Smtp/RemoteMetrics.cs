using System.Diagnostics.Metrics;
using MailCluster.Actors;

namespace MailCluster.Remote.Smtp;

/// <summary>Why a connection could not be established or was lost.</summary>
internal enum HostFailure
{
    /// <summary>The TCP connection was refused, or the network is unreachable.</summary>
    Refused,
    TimedOut,

    /// <summary>The server closed the connection.</summary>
    Closed,

    /// <summary>The server sent a 4xx or 5xx greeting, or rejected EHLO and HELO.</summary>
    Greeting,

    /// <summary>Required STARTTLS was not offered or was refused, or the handshake failed.</summary>
    Tls,

    /// <summary>The certificate failed verification.</summary>
    Certificate,
    Login,

    /// <summary>The server sent a malformed or unexpected reply.</summary>
    Protocol,

    /// <summary>The remote host is this server.</summary>
    Loop,

    /// <summary>REQUIRETLS is needed and not offered.</summary>
    RequireTls,
}

public sealed class RemoteMetrics
{
    private static readonly KeyValuePair<string, object?> Clear = new("tls", "clear");
    private static readonly KeyValuePair<string, object?> Encrypted = new("tls", "encrypted");

    private static readonly KeyValuePair<string, object?>[] Reasons =
    [
        new("reason", "refused"), new("reason", "timeout"), new("reason", "closed"), new("reason", "greeting"),
        new("reason", "tls"), new("reason", "certificate"), new("reason", "login"), new("reason", "protocol"),
        new("reason", "loop"), new("reason", "requiretls"),
    ];

    private readonly Counter<long> _opened;
    private readonly Counter<long> _reused;
    private readonly Counter<long> _failed;
    private readonly Counter<long> _unknownEnds;
    private readonly UpDownCounter<long> _open;
    private readonly Histogram<double> _opening;
    private readonly Histogram<double> _transaction;

    public RemoteMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _opened = meter.CreateCounter<long>(
            "mailcluster.outbound.connections_opened", "{connection}",
            "Outbound SMTP connections that were established, by use of TLS.")
            .WithSeries(("tls", ["clear", "encrypted"]));
        _reused = meter.CreateCounter<long>(
            "mailcluster.outbound.connections_reused", "{transfer}", "Deliveries that reused a connection.");
        _failed = meter.CreateCounter<long>(
            "mailcluster.outbound.connections_failed", "{connection}",
            "Outbound SMTP connections that could not be established or were lost, by reason.")
            .WithSeries(("reason", Reasons.Select(static reason => (string)reason.Value!)));
        _unknownEnds = meter.CreateCounter<long>(
            "mailcluster.outbound.unknown_ends", "{message}",
            "Messages whose connection was lost before the final reply. They are retried and may arrive twice.")
            .WithSeries();
        _open = meter.CreateUpDownCounter<long>(
            "mailcluster.outbound.connections_open", "{connection}",
            "Open outbound SMTP connections, including idle ones and those being established.");
        var advice = new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 600],
        };
        _opening = meter.CreateHistogram(
            "mailcluster.outbound.opening_duration", "s", "Time to connect, including EHLO, TLS and AUTH.",
            advice: advice);
        _transaction = meter.CreateHistogram(
            "mailcluster.outbound.transaction_duration", "s", "Time from MAIL to the final reply.",
            advice: advice);
    }

    internal void Opened(bool isEncrypted, TimeSpan duration)
    {
        _opened.Add(1, isEncrypted ? Encrypted : Clear);
        _opening.Record(duration.TotalSeconds);
    }

    internal void Reused() => _reused.Add(1);

    internal void Failed(HostFailure reason) => _failed.Add(1, Reasons[(int)reason]);

    internal void EndUnknown() => _unknownEnds.Add(1);

    internal void OpenChanged(int by) => _open.Add(by);

    internal void TransactionEnded(TimeSpan duration) => _transaction.Record(duration.TotalSeconds);
}
