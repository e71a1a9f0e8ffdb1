using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace MailCluster.Frontend.Edge;

/// <summary>
/// One client connection: its pipes (plain or TLS), addresses and timeouts. It has one owner at a time: first a stage
/// of the accept graph, then its session actor. The timer wheel and the drain only send messages to the session.
/// </summary>
#pragma warning disable CA1001 // CloseAsync disposes of everything, and the owner always calls it.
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
    private readonly TimerWheel.Entry _timerEntry;
    private SslStream? _tls;
    private DeflatedStream? _compressed;
    private (PipeReader Input, PipeWriter Output) _uncompressed;
    private IActorRef? _session;
    private bool _holdsHandshake;
    private volatile bool _isOver;
    private volatile bool _isHeld;

    /// <param name="transport">A connection that was just accepted.</param>
    /// <param name="clock">Tracks the connection's timeouts until <see cref="CloseAsync"/>.</param>
    /// <param name="connectionTimeout">
    /// The maximum duration of the connection, even if it is active (OXSMTP-EV-01); null means no limit.
    /// </param>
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
        _timerEntry = clock.Add(this, _clocks.Next);
    }

    public PipeReader Input { get; private set; }

    public PipeWriter Output { get; private set; }

    /// <summary>Identifies the connection in the limit counters.</summary>
    public long Id { get; init; }

    /// <summary>The listener's settings when the connection was accepted. A reload does not change them.</summary>
    public MailBinding Binding { get; init; } = null!;

    /// <summary>The client's address. Behind a proxy, it comes from the PROXY header.</summary>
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

    /// <summary>The key under which limits count <see cref="Remote"/>.</summary>
    public SourceKey Source { get; private set; }

    /// <summary>True if the client is in Accounts.TrustedNetworks. It connects for many users.</summary>
    public bool IsTrusted { get; set; }

    /// <summary>
    /// The user's address, if a trusted client has named it. It grants nothing, and only describes logins.
    /// </summary>
    public IPAddress? Forwarded { get; private set; }

    /// <summary>The address that logins are counted and logged for.</summary>
    public IPAddress LoginAddress => Forwarded ?? Remote.Address;

    public IPEndPoint Local { get; set; }

    /// <summary>The admission result, including the slots to release when the connection closes.</summary>
    public ConnectionSlot Slot { get; set; }

    /// <summary>Why the connection ended; null while it is open.</summary>
    public ConnectionEndReason? Ended { get; set; }

    /// <summary>Null until TLS is active.</summary>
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

    /// <summary>The time since the client's last activity.</summary>
    public long IdleMilliseconds => _clocks.Idle(_clock.ExactMilliseconds);

    /// <inheritdoc cref="ConnectionClocks.Expired"/>
    public ConnectionEndReason? Expired => _clocks.Expired;

    /// <summary>Cancelled when the client closes its side or disconnects.</summary>
    public CancellationToken Gone => _transport.ConnectionClosed;

    /// <summary>Takes the first address that a trusted client names.</summary>
    public void Forward(IPAddress? address) => Forwarded ??= IsTrusted ? address : null;

    /// <summary>Sets whether the session holds a buffer that should be released when the client goes idle.</summary>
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

    /// <summary>Sets the session that receives this connection's timeout and drain signals.</summary>
    public void BelongTo(IActorRef session) => Volatile.Write(ref _session, session);

    /// <summary>Null until a user has logged in. Read on any thread.</summary>
    public ConnectionLogin? Login
    {
        get => Volatile.Read(ref field);
        set
        {
            LastUser = value?.User ?? LastUser;
            Volatile.Write(ref field, value);
        }
    }

    /// <summary>The last user who has proved an identity, even if a limit then refused the login.</summary>
    public SaslIdentity? LastUser { get; private set; }

    /// <summary>Counts received bytes and restarts the idle timeout (OXSMTP-EV-04, TMR-02).</summary>
    public void Received(long octets)
    {
        OctetsIn += octets;
        if (_holdsHandshake)
        {
            // A read has completed, so SslStream has released its handshake buffer.
            _holdsHandshake = false;
            _clocks.WantsRest = false;
        }

        _clock.Touch();
        _clocks.Touch(_clock.ExactMilliseconds);
    }

    /// <summary>Counts the bytes that the next flush will send.</summary>
    public void Sending(long octets)
    {
        OctetsOut += octets;
        if (_compressed is not null)
        {
            WantRest(true);
        }
    }

    /// <summary>Releases the compressor while the client is idle.</summary>
    public void ReleaseIdleBuffers() => _compressed?.ReleaseIdleBuffers();

    /// <summary>
    /// Restarts the idle timeout after a write, so that a slow reader of a large message is not cut off.
    /// </summary>
    public void Sent() => _clocks.Touch(_clock.ExactMilliseconds);

    public void Hold(TimeSpan interval)
    {
        _clocks.HoldUntil(_clock.ExactMilliseconds + (long)Math.Ceiling(interval.TotalMilliseconds));
        Wind();
        _isHeld = true;
    }

    /// <summary>True while a reply is being delayed and the timer for it is set.</summary>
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

    /// <summary>Marks the connection for closing, for a reason other than a timeout.</summary>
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
    /// Discards pipelined plaintext input (RFC 3207 §4.2, RFC 2595 §4). Call it before sending the reply to STARTTLS,
    /// because any input after that reply may be part of the handshake.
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

    /// <summary>
    /// Runs the TLS handshake: at connect (RFC 8314 §3), or after <see cref="DropEarlyInput"/> and the STARTTLS reply.
    /// </summary>
    /// <returns>Null if the handshake failed or was cancelled.</returns>
    public async ValueTask<SslStream?> HandshakeAsync(
        CertificateCache certificates, CancellationToken cancellationToken)
    {
        var stream = new SslStream(new DuplexPipeStream(Input, Output), leaveInnerStreamOpen: true);
        try
        {
            var keys = certificates.HasChoiceOfKeys
                ? ClientHello.UsableKeys(await ClientHello.PeekAsync(Input, cancellationToken).ConfigureAwait(false))
                : (ServerKeys?)null;
            await stream.AuthenticateAsServerAsync(certificates.Handshake, keys, cancellationToken)
                .ConfigureAwait(false);
            return stream;
        }
        catch (Exception e) when (e is IOException or AuthenticationException or OperationCanceledException
            or InvalidOperationException or ObjectDisposedException
            or NotSupportedException or IndexOutOfRangeException or ArgumentOutOfRangeException)
        {
            // SslStream throws the last three if the first record is not a ClientHello, or is a truncated one.
            await stream.DisposeAsync().ConfigureAwait(false);
            return null;
        }
    }

    /// <summary>Switches all further input and output to TLS, after a successful handshake.</summary>
    public void Secure(SslStream tls)
    {
        _tls = tls;
        Tls = new TlsFacts(TlsFacts.NameOf(tls.SslProtocol), tls.NegotiatedCipherSuite.ToString());
        Input = PipeReader.Create(tls, ReaderOptions);
        Output = PipeWriter.Create(tls, WriterOptions);
        // SslStream keeps its 8 KiB handshake buffer until a read completes, so the read of an idle client is cancelled
        // to free it. This applies only before the first command, since later input may be needed.
        _holdsHandshake = true;
        WantRest(true);
    }

    /// <summary>Compresses all further input and output (RFC 4978 §3).</summary>
    public void Compress()
    {
        _uncompressed = (Input, Output);
        _compressed = new DeflatedStream(
            new DuplexPipeStream(Input, Output), () => Expire(ConnectionEndReason.ProtocolErrors));
        Input = PipeReader.Create(_compressed, ReaderOptions);
        Output = PipeWriter.Create(_compressed, WriterOptions);
    }

    /// <summary>
    /// Returns the channel binding, if one of these mechanisms uses it. Only tls-server-end-point is supported.
    /// tls-unique is safe in TLS 1.2 only with the extended master secret (RFC 7677 §4), which .NET does not report.
    /// .NET also lacks the API that tls-exporter needs (RFC 9266).
    /// </summary>
    public ChannelBinding? BindingFor(ImmutableArray<string> mechanisms) =>
        mechanisms.Contains(SaslMechanisms.ScramSha256Plus) && _tls?.LocalCertificate is X509Certificate2 certificate
            ? EndPointBinding.Of(certificate) : null;

    /// <summary>Closes the connection without sending any more data.</summary>
    public void Abort() =>
        _transport.Abort(new ConnectionAbortedException("The client did not read the final reply in time."));

    /// <summary>Ends the session from any thread, because the drain has timed out or the user is disabled.</summary>
    public void RequestEnd(ConnectionEndReason why)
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

    /// <summary>
    /// Tells the session that the node is draining. A connection without one is refused at its greeting.
    /// </summary>
    public void NotifyDrain() => Volatile.Read(ref _session)?.Tell(Signal.Drain, ActorRefs.NoSender);

    public void DismissIfIdle() => Volatile.Read(ref _session)?.Tell(Signal.Dismiss, ActorRefs.NoSender);

    /// <summary>Called by the timer wheel, on the timer's thread.</summary>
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

        // There is no session. Cancel a wait for the PROXY header, or abort a client that does not read.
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
    /// Corks the socket (TCP_CORK, Linux tcp(7)), so that the last reply and the FIN go out in one segment.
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
    /// Detaches the ended session and shuts down TLS. Only <see cref="CloseAsync"/> may be called afterwards.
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
                // Send close_notify, so that the client can tell a clean close from truncation (RFC 8446 §6.1).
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

    /// <summary>Releases the buffers of the TLS or compression pipes that wrap the transport.</summary>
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

    /// <summary>Closes the socket. Completes when the remaining output is sent or the connection is aborted.</summary>
    public async ValueTask CloseAsync()
    {
        try
        {
            await _transport.DisposeAsync().ConfigureAwait(false);
        }
        finally
        {
            _timerEntry.Remove();
        }
    }

    private void WakeReader()
    {
        if (!_isOver)
        {
            Input.CancelPendingRead();
        }
    }

    /// <summary>Makes sure that the timer wheel calls back no later than the next deadline.</summary>
    private void Wind() => _timerEntry.NoLaterThan(_clocks.Next);
}
