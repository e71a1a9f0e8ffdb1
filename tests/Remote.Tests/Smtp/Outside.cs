using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Net;
using System.Text;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Smtp;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Remote.Tests.Smtp;

/// <summary>
/// An SMTP transport with test doubles for its dependencies: routes to test servers, in-memory bodies and metrics.
/// </summary>
internal sealed class Outside : IRouteFinder, IBodyStore, IMeterFactory, IAsyncDisposable
{
    public const string Text = "Subject: hello\r\n\r\n.one\r\ntwo\r\n";

    private readonly List<RemoteHost> _hosts = [];
    private readonly ConcurrentDictionary<string, long> _counts = [];
    private readonly List<Meter> _meters = [];
    private readonly MeterListener _listener = new();
    private byte[] _body = Stored(Text);
    private SmtpTransport? _transport;

    public Outside()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (_meters.Contains(instrument.Meter))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
        {
            var name = instrument.Name["mailcluster.outbound.".Length..];
            _counts.AddOrUpdate(name, value, (_, sum) => sum + value);
            foreach (var tag in tags)
            {
                _counts.AddOrUpdate($"{name}:{tag.Value}", value, (_, sum) => sum + value);
            }
        });
        _listener.Start();
    }

    public SmtpClientOptions Options { get; set; } = new()
    {
        HostName = "out.example.test",
        Times = new SmtpClientTimes { Quit = TimeSpan.FromSeconds(1) },
    };

    public SmtpTransport Transport => _transport ??= new SmtpTransport(
        this, new StoredMail(this, Exemptions), Options, new RemoteMetrics(this), Time);

    public TimeProvider Time { get; init; } = TimeProvider.System;

    public TlsExemptions Exemptions { get; init; }

    /// <summary>Whether the TLS requirements come from the domain's policy instead of a route.</summary>
    public bool HasPolicy { get; init; }

    public Exception? StoreFault { get; set; }

    public ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    /// <summary>Returns timeouts that allow this long for each step of the client.</summary>
    public static SmtpClientTimes Short(int milliseconds = 300)
    {
        var time = TimeSpan.FromMilliseconds(milliseconds);
        return new SmtpClientTimes
        {
            Connect = time, Greeting = time, Hello = time, Mail = time, Recipient = time, DataStart = time,
            DataBlock = time, DataEnd = time, Quit = time,
        };
    }

    public Outside To(
        int port, TlsDemand? tls = null, RemoteLogin? login = null, bool isTlsFromStart = false,
        params IPAddress[] addresses)
    {
        _hosts.Add(new RemoteHost(
            "mx.example.test", port, addresses is [] ? [IPAddress.Loopback] : [.. addresses],
            tls ?? TlsDemand.Opportunistic.Instance, login, isTlsFromStart));
        return this;
    }

    /// <summary>Marks the last added host as coming from a DNSSEC-signed MX record.</summary>
    public Outside Signed()
    {
        _hosts[^1] = _hosts[^1] with { IsNameTrusted = true };
        return this;
    }

    /// <summary>Removes the domain's hosts, so that the test can add others.</summary>
    public Outside Forget()
    {
        _hosts.Clear();
        return this;
    }

    public Outside Body(string text)
    {
        _body = Stored(text);
        return this;
    }

    /// <summary>Returns the sum of a counter. Append a colon and a tag value to the name to filter by it.</summary>
    public long Count(string name) => _counts.GetValueOrDefault(name);

    public Task<TransferEnd> SendAsync(params string[] recipients) => SendAsync(Mail(recipients));

    public Task<TransferEnd> SendAsync(Transfer transfer) =>
        SendUntilAsync(transfer, Xunit.TestContext.Current.CancellationToken);

    public Task<TransferEnd> SendUntilAsync(Transfer transfer, CancellationToken cancellationToken) =>
        Transport.SendAsync(transfer, cancellationToken);

    public Transfer Mail(params string[] recipients) => new(
        new QueueKey("example.test", new TenantId(1)), "alice@example.com",
        [.. (recipients is [] ? ["bob@example.test"] : recipients)
            .Select(static address => new TransferRecipient(address, NotifyOn.None, null))],
        new BodyId(1), _body.Length, SmtpBodyKind.SevenBit, IsSmtpUtf8: false, RequiresTls: false,
        ReturnedPart.Unsaid, null, MessageTraits.None);

    public ValueTask<RouteAnswer> FindAsync(QueueKey queue, CancellationToken cancellationToken) =>
        ValueTask.FromResult<RouteAnswer>(new RouteAnswer.Hosts([.. _hosts])
        {
            WithoutPolicies = HasPolicy
                ? new([.. _hosts.Select(static host => host with { Tls = TlsDemand.Opportunistic.Instance })]) : null,
        });

    public ValueTask<int> ReadAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
    {
        if (StoreFault is { } fault)
        {
            throw fault;
        }

        var count = (int)Math.Clamp(_body.Length - offset, 0, destination.Length);
        _body.AsSpan((int)Math.Min(offset, _body.Length), count).CopyTo(destination.Span);
        return ValueTask.FromResult(count);
    }

    public BodyId NextId() => throw new NotSupportedException();

    public ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<int> ReadMessageAsync(
        MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
        CancellationToken cancellationToken) => throw new NotSupportedException();

    public Meter Create(MeterOptions options)
    {
        var meter = new Meter(options);
        _meters.Add(meter);
        return meter;
    }

    public void Dispose() => _listener.Dispose();

    public async ValueTask DisposeAsync()
    {
        await (_transport?.DisposeAsync() ?? ValueTask.CompletedTask);
        _meters.ForEach(static meter => meter.Dispose());
        Dispose();
    }

    private static byte[] Stored(string text) => Encoding.UTF8.GetBytes("Return-Path: <alice@example.com>\r\n" + text);
}

/// <summary>Summarizes the result of a transfer as short text.</summary>
internal static class Ends
{
    public static ImmutableArray<RecipientEnd> Answers(this TransferEnd end) =>
        Xunit.Assert.IsType<TransferEnd.Answered>(end).Recipients;

    public static (RecipientFate Fate, int Code, string Status)[] Fates(this TransferEnd end) =>
        [.. end.Answers().Select(static one => (one.Fate, one.Reply.Code, one.Reply.Status))];
}
