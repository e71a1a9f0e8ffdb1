using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Clocks;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace MailCluster.Frontend.Edge;

/// <summary>
/// One client: its pipes (plain, later over TLS), who it is, and its clocks. It has one owner at a time, a stage of the
/// edge's graph and then its session actor. What comes from elsewhere (the timer wheel, a drain) only tells the
/// session.
/// </summary>
#pragma warning disable CA1001 // CloseAsync ends all it owns, and its owner always calls that.
internal sealed class ClientConnection : ITimed
#pragma warning restore CA1001
{
    // Zero-byte reads: an idle TLS connection holds no buffer of ours.
    private static readonly StreamPipeReaderOptions ReaderOptions =
        new(bufferSize: 4096, minimumReadSize: 1024, leaveOpen: true, useZeroByteReads: true);

    private static readonly StreamPipeWriterOptions WriterOptions = new(minimumBufferSize: 4096, leaveOpen: true);

    private readonly ConnectionContext _transport;
    private readonly IdleClock _clock;
    private readonly ConnectionClocks _clocks;
    private readonly long _accepted;
    private readonly TimerWheel.Place _place;
    private SslStream? _tls;
    private DeflatedStream? _compressed;
    private (PipeReader Input, PipeWriter Output) _uncompressed;
    private IActorRef? _session;
    private bool _holdsHandshake;
    private volatile bool _isOver;
    private volatile bool _isHeld;

    /// <param name="transport">Accepted just now.</param>
    /// <param name="clock">On which it has its place until <see cref="CloseAsync"/>.</param>
    /// <param name="connectionTimeout">From the start of the connection, whatever flows (OXSMTP-EV-01); null: no
    /// limit.</param>
    /// <param name="inactivityTimeout">See <see cref="InactivityTimeout"/>.</param>
    public ClientConnection(
        ConnectionContext transport, IdleClock clock, TimeSpan? connectionTimeout, TimeSpan inactivityTimeout)
    {
        _transport = transport;
        _clock = clock;
        _clocks = new(clock.ExactMilliseconds, connectionTimeout) { InactivityTimeout = inactivityTimeout };
        _accepted = clock.Time.GetTimestamp();
        Input = transport.Transport.Input;
        Output = transport.Transport.Output;
        Remote = (transport.RemoteEndPoint as IPEndPoint) ?? new IPEndPoint(IPAddress.None, 0);
        Local = (transport.LocalEndPoint as IPEndPoint) ?? new IPEndPoint(IPAddress.None, 0);
        _place = clock.Add(this, _clocks.Next);
    }

    public PipeReader Input { get; private set; }

    public PipeWriter Output { get; private set; }

    /// <summary>Names the connection in the permits that it holds.</summary>
    public long Id { get; init; }

    /// <summary>The client; behind a proxy the one that the PROXY header names.</summary>
    public IPEndPoint Remote
    {
        get;
        set
        {
            field = value;
            Span<byte> octets = stackalloc byte[16];
            value.Address.TryWriteBytes(octets, out var written);
            Source = SourceKey.Of(octets[..written]);
        }
    }

    /// <summary>What limits count <see cref="Remote"/> by.</summary>
    public SourceKey Source { get; private set; }

    public IPEndPoint Local { get; set; }

    /// <summary>What it was given when it was let in, and gives back at its end.</summary>
    public ConnectionPlace Place { get; set; }

    /// <summary>Why it ended; null: it goes on.</summary>
    public ConnectionEndReason? Ended { get; set; }

    /// <summary>Null while the connection is plain.</summary>
    public TlsFacts? Tls { get; private set; }

    /// <inheritdoc cref="ConnectionClocks.InactivityTimeout"/>
    public TimeSpan InactivityTimeout
    {
        get => _clocks.InactivityTimeout;
        set
        {
            if (value != _clocks.InactivityTimeout)
            {
                _clocks.InactivityTimeout = value;
                Wind();
            }
        }
    }

    public long OctetsIn { get; private set; }

    public long OctetsOut { get; private set; }

    public TimeSpan Age => _clock.Time.GetElapsedTime(_accepted);

    /// <summary>Milliseconds without a command.</summary>
    public long IdleMilliseconds => _clocks.Idle(_clock.ExactMilliseconds);

    /// <inheritdoc cref="ConnectionClocks.Expired"/>
    public ConnectionEndReason? Expired => _clocks.Expired;

    /// <summary>Cancelled when the client has closed its side or is gone.</summary>
    public CancellationToken Gone => _transport.ConnectionClosed;

    /// <summary>A buffer is held that is given back when the client pauses.</summary>
    public void WantRest(bool isHolding)
    {
        _clocks.WantsRest = isHolding;
        if (isHolding)
        {
            Wind();
        }
    }

    /// <inheritdoc cref="ConnectionClocks.KeepAlive"/>
    public void KeepAlive(bool isOn)
    {
        _clocks.KeepAlive(isOn, _clock.ExactMilliseconds);
        Wind();
    }

    /// <summary>From now on its clocks and a drain speak to the session.</summary>
    public void BelongTo(IActorRef session) => Volatile.Write(ref _session, session);

    /// <summary>Null until a user has logged in. Read on any thread.</summary>
    public ConnectionLogin? Login { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>
    /// Counts octets that arrived, and with them starts the inactivity clock anew (OXSMTP-EV-04, TMR-02).
    /// </summary>
    public void Received(long octets)
    {
        OctetsIn += octets;
        if (_holdsHandshake)
        {
            // A read has ended.
            _holdsHandshake = false;
            _clocks.WantsRest = false;
        }

        _clock.Touch();
        _clocks.Touch(_clock.ExactMilliseconds);
    }

    /// <summary>So many octets leave with the next flush.</summary>
    public void Sending(long octets)
    {
        OctetsOut += octets;
        if (_compressed is not null)
        {
            WantRest(true);
        }
    }

    /// <summary>The client pauses.</summary>
    public void Rest() => _compressed?.Rest();

    /// <summary>What the client took is a sign of life: a slow reader of a large message is not idle.</summary>
    public void Sent() => _clocks.Touch(_clock.ExactMilliseconds);

    public void Hold(TimeSpan interval)
    {
        _clocks.HoldUntil(_clock.ExactMilliseconds + (long)Math.Ceiling(interval.TotalMilliseconds));
        Wind();
        _isHeld = true;
    }

    /// <summary>A reply is held back, and the wheel knows until when.</summary>
    public bool IsHeld => _isHeld;

    public void EndHold()
    {
        _isHeld = false;
        _clocks.EndHold();
    }

    /// <inheritdoc cref="ConnectionClocks.BeginCommit"/>
    public void BeginCommit() => _clocks.BeginCommit();

    /// <inheritdoc cref="ConnectionClocks.EndCommit"/>
    public void EndCommit()
    {
        _clocks.EndCommit(_clock.ExactMilliseconds);
        Wind();
    }

    /// <summary>Ends the connection's time for another reason than a clock.</summary>
    public void Expire(ConnectionEndReason why)
    {
        _clocks.Expire(why, _clock.ExactMilliseconds);
        Wind();
    }

    /// <inheritdoc cref="ConnectionClocks.Look"/>
    public DueNow LookAtClocks(bool isClientSlow)
    {
        var due = _clocks.Look(_clock.ExactMilliseconds, isClientSlow);
        Wind();
        return due;
    }

    /// <summary>
    /// Before the reply that invites to a handshake is sent: what was pipelined in plain text is dropped (RFC 3207
    /// §4.2, RFC 2595 §4). After it, what is read may be the handshake's first octets.
    /// </summary>
    public void DropEarlyInput()
    {
        while (Input.TryRead(out var early))
        {
            Input.AdvanceTo(early.Buffer.End);
            if (early.IsCompleted || early.IsCanceled)
            {
                break;
            }
        }
    }

    /// <summary>From the first octet (RFC 8314 §3), or after <see cref="DropEarlyInput"/> and its reply.</summary>
    /// <returns>Null: the handshake failed or was cancelled.</returns>
    public async ValueTask<SslStream?> HandshakeAsync(
        CertificateShelf certificates, CancellationToken cancellationToken)
    {
        var stream = new SslStream(new DuplexPipeStream(Input, Output), leaveInnerStreamOpen: true);
        try
        {
            await stream.AuthenticateAsServerAsync(certificates.Handshake, null, cancellationToken)
                .ConfigureAwait(false);
            return stream;
        }
        catch (Exception e) when (e is IOException or AuthenticationException or OperationCanceledException
            or InvalidOperationException or ObjectDisposedException)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            return null;
        }
    }

    /// <summary>After a handshake: what is read and written from now on is inside of TLS.</summary>
    public void Secure(SslStream tls)
    {
        _tls = tls;
        Tls = new TlsFacts(TlsFacts.NameOf(tls.SslProtocol), tls.NegotiatedCipherSuite.ToString());
        Input = PipeReader.Create(tls, ReaderOptions);
        Output = PipeWriter.Create(tls, WriterOptions);
        // The stream keeps the 8 KiB of its handshake until a read has ended, and that of an idle client does not. Only
        // until the first command: what comes after that may be waited for.
        _holdsHandshake = true;
        WantRest(true);
    }

    /// <summary>What is read and written from now on is compressed (RFC 4978 §3).</summary>
    public void Compress()
    {
        _uncompressed = (Input, Output);
        _compressed = new DeflatedStream(
            new DuplexPipeStream(Input, Output), () => Expire(ConnectionEndReason.ProtocolErrors));
        Input = PipeReader.Create(_compressed, ReaderOptions);
        Output = PipeWriter.Create(_compressed, WriterOptions);
    }

    /// <summary>
    /// What one of these mechanisms can bind to, if any does. tls-unique is not offered: under TLS 1.2 it binds only
    /// with the extended master secret (RFC 7677 §4), of which the platform does not tell; nor does it give what
    /// tls-exporter needs (RFC 9266).
    /// </summary>
    public ChannelBinding? BindingFor(ImmutableArray<string> mechanisms) =>
        mechanisms.Contains(SaslMechanisms.ScramSha256Plus) && _tls?.LocalCertificate is X509Certificate2 certificate
            ? EndPointBinding.Of(certificate) : null;

    /// <summary>No further octet is sent.</summary>
    public void Abort() =>
        _transport.Abort(new ConnectionAbortedException("The client did not read the final reply in time."));

    /// <summary>Ends the session from any thread: the drain's time is over, or its user is disabled.</summary>
    public void TellToEnd(ConnectionEndReason why)
    {
        if (Volatile.Read(ref _session) is { } session)
        {
            session.Tell(new SessionEnd(why), ActorRefs.NoSender);
        }
        else
        {
            Expire(why);
            WakeReader();
        }
    }

    /// <summary>Who has no session yet will hear of the drain in place of the greeting.</summary>
    public void TellOfDrain() => Volatile.Read(ref _session)?.Tell(Signal.Drain, ActorRefs.NoSender);

    /// <summary>On the clock's thread.</summary>
    public long Due(long now)
    {
        var next = _clocks.Next;
        if (now < next)
        {
            return next;
        }

        if (Volatile.Read(ref _session) is { } session)
        {
            session.Tell(Signal.Clock, ActorRefs.NoSender);
            return TimerWheel.Never;
        }

        // No session yet, or none any more: who waits for a PROXY header is woken, who takes no octet is cut off.
        switch (_clocks.Look(now, isClientSlow: false))
        {
            case DueNow.LastLine:
                WakeReader();
                break;
            case DueNow.Cut:
                Abort();
                break;
        }

        return _clocks.Next;
    }

    /// <summary>
    /// What is sent from now on leaves with the end of the connection, in one segment instead of two or three (TCP_CORK
    /// of Linux, tcp(7)).
    /// </summary>
    public void GatherLast()
    {
        const int protocol = 6; // IPPROTO_TCP
        const int cork = 3; // TCP_CORK
        if (OperatingSystem.IsLinux() && _transport.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket)
        {
            try
            {
                socket.SetRawSocketOption(protocol, cork, [1, 0, 0, 0]);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // The client closed first.
            }
        }
    }

    /// <summary>
    /// Its session has ended; a client under TLS is told so. Then only <see cref="CloseAsync"/> is left.
    /// </summary>
    public async ValueTask LeaveSessionAsync()
    {
        _isOver = true;
        Volatile.Write(ref _session, null);
        Wind();
        if (_compressed is { } compressed)
        {
            await CompleteAsync().ConfigureAwait(false);
            await compressed.DisposeAsync().ConfigureAwait(false);
            (Input, Output) = _uncompressed;
        }

        if (_tls is not { } tls)
        {
            return;
        }

        try
        {
            if (Expired is null)
            {
                // close_notify, so that the client can tell the end from a cut (RFC 8446 §6.1).
                await tls.ShutdownAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or OperationCanceledException)
        {
            // The client closed first.
        }

        await CompleteAsync().ConfigureAwait(false);
        await tls.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Gives back the buffers of the pipes that were put over the transport's own.</summary>
    private async ValueTask CompleteAsync()
    {
        try
        {
            await Input.CompleteAsync().ConfigureAwait(false);
            await Output.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException or OperationCanceledException)
        {
            // The client closed first.
        }
    }

    /// <summary>Until the client has taken what was sent, or is cut off.</summary>
    public async ValueTask CloseAsync()
    {
        try
        {
            await _transport.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            _place.Remove();
        }
    }

    private void WakeReader()
    {
        if (!_isOver)
        {
            Input.CancelPendingRead();
        }
    }

    /// <summary>The wheel calls when the next clock runs out, or before.</summary>
    private void Wind() => _place.NoLaterThan(_clocks.Next);
}
