using System.Diagnostics.Metrics;
using MailCluster.Actors;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge;

/// <summary>The metrics of client connections. All tag values come from fixed sets.</summary>
internal sealed class EdgeMetrics
{
    private static readonly string[] Protocols = ["smtp", "pop3", "imap", "sieve"];
    private static readonly string[] Origins = ["stranger", "user"];

    private readonly UpDownCounter<long> _open;
    private readonly Counter<long> _ended;
    private readonly Histogram<double> _duration;
    private readonly Counter<long> _commands;
    private readonly Counter<long> _protocolErrors;
    private readonly Counter<long> _refusals;
    private readonly Counter<long> _received;
    private readonly Counter<long> _receivedOctets;
    private readonly Counter<long> _sent;
    private readonly Counter<long> _sentOctets;
    private readonly Counter<long> _fetched;
    private readonly Counter<long> _fetchedOctets;
    private readonly Counter<long> _logins;
    private readonly Counter<long> _handshakes;
    private readonly Counter<long> _greetings;
    private readonly Counter<long> _held;
    private readonly Counter<long> _shed;
    private readonly Histogram<double> _waited;
    private readonly UpDownCounter<long> _waiting;

    public EdgeMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _open = meter.CreateUpDownCounter<long>(
            "mailcluster.edge.connections", "{connection}", "Connections open now, by protocol.")
            .WithSeries(("protocol", Protocols));
        _ended = meter.CreateCounter<long>(
            "mailcluster.edge.connections.ended", "{connection}", "Connections ended, by protocol and end reason.")
            .WithSeries(("protocol", Protocols), ("reason", Enum.GetValues<ConnectionEndReason>().Select(NameOf)));
        _duration = meter.CreateHistogram(
            "mailcluster.edge.connection.duration", "s", "Duration of connections from accept to close, by protocol.",
            advice: new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.01, 0.1, 1, 10, 60, 300, 1800] })
            .WithSeries(("protocol", Protocols));
        _commands = Replies(meter);
        _protocolErrors = meter.CreateCounter<long>(
            "mailcluster.edge.protocol.errors", "{error}", "Malformed or out-of-sequence client input, by protocol.")
            .WithSeries(("protocol", Protocols));
        _refusals = meter.CreateCounter<long>(
            "mailcluster.smtp.refusals", "{reply}", "SMTP 4xx and 5xx replies, by reason.")
            .WithSeries(("reason", SmtpRefusals.Names));
        _received = meter.CreateCounter<long>(
            "mailcluster.smtp.messages", "{message}", "Messages received in full, by verdict (accepted, refused).")
            .WithSeries(("verdict", ["accepted", "refused"]));
        _receivedOctets =
            meter.CreateCounter<long>("mailcluster.smtp.messages.octets", "By", "Total size of accepted messages.");
        (_sent, _sentOctets, _fetched, _fetchedOctets) = Sent(meter);
        _logins = meter.CreateCounter<long>(
            "mailcluster.edge.logins", "{login}",
            "Login attempts, by protocol, mechanism (including POP3's PASS and IMAP's LOGIN command) and verdict "
            + "(accepted, refused, malformed, unavailable).")
            .WithSeries(
                ("protocol", Protocols), ("mechanism", SaslMechanisms.Names),
                ("verdict", ["accepted", "refused", "malformed", "unavailable"]))
            .WithSeries(
                ("protocol", ["pop3"]), ("mechanism", ["PASS"]), ("verdict", ["accepted", "refused", "unavailable"]));
        _handshakes = meter.CreateCounter<long>(
            "mailcluster.edge.tls.handshakes", "{handshake}", "TLS handshakes, by verdict (ok, failed).")
            .WithSeries(("verdict", ["ok", "failed"]));
        _greetings = meter.CreateCounter<long>(
            "mailcluster.edge.connections.refused", "{connection}",
            "Connections refused at the greeting, by protocol and reason. Several reasons share one reply code.")
            .WithSeries(
                ("protocol", Protocols),
                ("reason", Enum.GetValues<ConnectionRefusal>().Select(ConnectionRefusals.NameOf)));
        _shed = meter.CreateCounter<long>(
            "mailcluster.edge.connections.shed", "{connection}",
            "Connections rejected because of overload, by protocol, who (stranger: on a gateway listener; user: on any "
            + "other) and why (turn: CPU or database overload; commit: slow store).")
            .WithSeries(("protocol", Protocols), ("who", Origins), ("why", ["turn", "commit"]));
        _waited = meter.CreateHistogram(
            "mailcluster.edge.turn.delay", "s",
            "Time from the TCP handshake until a new connection is served, measured for the connection that has waited "
            + "longest.",
            advice: new InstrumentAdvice<double>
            {
                HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30],
            });
        _waiting = meter.CreateUpDownCounter<long>(
            "mailcluster.edge.connections.waiting", "{connection}",
            "Accepted connections that are queued because the node is busy, by who (stranger: on a gateway listener; "
            + "user: on any other).")
            .WithSeries(("who", Origins));
        _held = meter.CreateCounter<long>(
            "mailcluster.smtp.tarpitted", "{reply}", "Error replies delayed by TarpitInterval or AuthTarpitInterval.");
    }

    private static Counter<long> Replies(Meter meter) => meter.CreateCounter<long>(
        "mailcluster.edge.replies", "{reply}",
        "Replies sent, by protocol and class (SMTP: 2, 3, 4, 5; POP3: ok, err; IMAP: ok, no, bad; "
        + "ManageSieve: ok, no, bye).")
        .WithSeries(("protocol", ["smtp"]), ("class", ["2", "3", "4", "5"]))
        .WithSeries(("protocol", ["pop3"]), ("class", ["ok", "err"]))
        .WithSeries(("protocol", ["imap"]), ("class", ["ok", "no", "bad"]))
        .WithSeries(("protocol", ["sieve"]), ("class", ["ok", "no", "bye"]));

    /// <summary>Creates the counters for messages and bytes sent: POP3 first, then IMAP.</summary>
    private static (Counter<long>, Counter<long>, Counter<long>, Counter<long>) Sent(Meter meter) => (
        meter.CreateCounter<long>("mailcluster.pop3.messages", "{message}", "Messages sent by RETR and TOP."),
        meter.CreateCounter<long>(
            "mailcluster.pop3.messages.octets", "By", "Total size of messages sent by RETR and TOP."),
        meter.CreateCounter<long>("mailcluster.imap.messages", "{message}", "Complete messages sent by FETCH."),
        meter.CreateCounter<long>(
            "mailcluster.imap.messages.octets", "By", "Total size of complete messages sent by FETCH."));

    public void Opened(string protocol) => _open.Add(1, new KeyValuePair<string, object?>("protocol", protocol));

    public void Ended(string protocol, ConnectionEndReason reason, TimeSpan age)
    {
        var tag = new KeyValuePair<string, object?>("protocol", protocol);
        _open.Add(-1, tag);
        _ended.Add(1, tag, new KeyValuePair<string, object?>("reason", NameOf(reason)));
        _duration.Record(age.TotalSeconds, tag);
    }

    /// <param name="reason">The label of a <see cref="ConnectionRefusal"/>.</param>
    public void Refused(string protocol, string reason) =>
        _greetings.Add(1, new KeyValuePair<string, object?>("protocol", protocol), new KeyValuePair<string,
            object?>("reason", reason));

    public void Held() => _held.Add(1);

    public void Shed(string protocol, bool isGateway, ShedReason why) => _shed.Add(
        1, new KeyValuePair<string, object?>("protocol", protocol),
        new KeyValuePair<string, object?>("who", isGateway ? "stranger" : "user"),
        new KeyValuePair<string, object?>("why", why == ShedReason.Turn ? "turn" : "commit"));

    /// <summary>Adjusts the number of connections that are queued under overload.</summary>
    public void Waiting(bool isGateway, int change) =>
        _waiting.Add(change, new KeyValuePair<string, object?>("who", isGateway ? "stranger" : "user"));

    public void Waited(TimeSpan delay) => _waited.Record(delay.TotalSeconds);

    public void Replied(string protocol, string replyClass) =>
        _commands.Add(1, new KeyValuePair<string, object?>("protocol", protocol), new KeyValuePair<string,
            object?>("class", replyClass));

    public void Refused(SmtpReply reply) =>
        _refusals.Add(1, new KeyValuePair<string, object?>("reason", SmtpRefusals.NameOf(reply)));

    public void ProtocolErrors(string protocol, long count)
    {
        if (count > 0)
        {
            _protocolErrors.Add(count, new KeyValuePair<string, object?>("protocol", protocol));
        }
    }

    public void MessageReceived(bool accepted, long octets)
    {
        _received.Add(1, new KeyValuePair<string, object?>("verdict", accepted ? "accepted" : "refused"));
        if (accepted)
        {
            _receivedOctets.Add(octets);
        }
    }

    public void MessageSent(long octets)
    {
        _sent.Add(1);
        _sentOctets.Add(octets);
    }

    public void MessagesFetched(int count, long octets)
    {
        _fetched.Add(count);
        _fetchedOctets.Add(octets);
    }

    public void LoggedIn(string protocol, string mechanism, string verdict) => _logins.Add(
        1, new KeyValuePair<string, object?>("protocol", protocol),
        new KeyValuePair<string, object?>("mechanism", mechanism),
        new KeyValuePair<string, object?>("verdict", verdict));

    public void Handshake(bool succeeded) =>
        _handshakes.Add(1, new KeyValuePair<string, object?>("verdict", succeeded ? "ok" : "failed"));

    private static string NameOf(ConnectionEndReason reason) => reason switch
    {
        ConnectionEndReason.Quit => "quit",
        ConnectionEndReason.ClientClosed => "client_closed",
        ConnectionEndReason.Inactivity => "inactivity",
        ConnectionEndReason.ConnectionTimeout => "connection_timeout",
        ConnectionEndReason.WriteTimeout => "write_timeout",
        ConnectionEndReason.ProtocolErrors => "protocol_errors",
        ConnectionEndReason.LogonFailures => "logon_failures",
        ConnectionEndReason.TlsFailed => "tls_failed",
        ConnectionEndReason.ProxyHeader => "proxy_header",
        ConnectionEndReason.LimitExceeded => "limit_exceeded",
        ConnectionEndReason.NotAllowed => "not_allowed",
        ConnectionEndReason.Draining => "draining",
        ConnectionEndReason.AccountDisabled => "account_disabled",
        ConnectionEndReason.LoginRevoked => "login_revoked",
        ConnectionEndReason.AccessWithdrawn => "access_withdrawn",
        ConnectionEndReason.AccessUnchecked => "access_unchecked",
        ConnectionEndReason.EndedByAdministrator => "ended_by_administrator",
        ConnectionEndReason.Rebalanced => "rebalanced",
        _ => "server_fault",
    };
}
