using System.Buffers;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using MailCluster.Shared.Smtp.Client;

namespace MailCluster.Remote.Smtp;

/// <summary>
/// One connection to a host elsewhere: socket, TLS, buffers and the time that its present step has. Whoever holds it
/// is its only user; <see cref="End"/> may come from anywhere and makes whatever it waits for fail.
/// </summary>
internal sealed class RemoteConnection(HostKey key, AddressFamily family, TimeProvider clock) : IDisposable
{
    private readonly Socket _socket = new(family, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private readonly byte[] _input = GC.AllocateUninitializedArray<byte>(ReplyReader.OctetsMax);
    private Stream? _stream;
    private int _start;
    private int _end;
    private long _deadline = long.MaxValue;
    private volatile HostFault? _endedBy;
    private volatile bool _isCancelled;

    public HostKey Key { get; } = key;

    /// <summary>What the next flight is made of.</summary>
    public ArrayBufferWriter<byte> Output { get; } = new(1024);

    /// <summary>Set once the host has answered EHLO.</summary>
    public HostAbilities Abilities { get; set; } = new("", HostExtensions.None, null, []);

    /// <summary>Offered under TLS or in the clear, as <see cref="OutgoingText"/> wants to know it.</summary>
    public PeerAbilities Peer { get; set; }

    public bool IsEncrypted => _stream is SslStream;

    /// <summary>Transactions that were begun on it.</summary>
    public int Messages { get; set; }

    /// <summary>RSET has to come before the next MAIL.</summary>
    public bool MustReset { get; set; }

    /// <summary>The host wants RSET before each MAIL but the first.</summary>
    public bool WantsResets { get; set; }

    /// <summary>A transaction ended well and the host said nothing since: another may follow.</summary>
    public bool IsUsable { get; set; }

    /// <summary>Timestamp since when it waits for a message; only the places use it.</summary>
    public long IdleSince { get; set; }

    public bool IsCancelled => _isCancelled;

    /// <summary><see cref="End"/> was called: the socket is gone.</summary>
    public bool HasEnded => _isCancelled || _endedBy is not null;

    /// <summary>Octets came that nobody asked for.</summary>
    public bool HasInput => _end > _start;

    /// <summary>Why it broke, once something on it has failed.</summary>
    public HostFault Fault => WithUnreadRefusal(_endedBy ?? HostFault.Closed);

    /// <summary>The server's address, once connected.</summary>
    public IPAddress? Address { get; private set; }

    /// <summary>The server offers STARTTLS, but TLS failed and the connection is in plaintext.</summary>
    public bool IsDowngraded { get; set; }

    /// <summary>Describes input that is no valid reply, and quotes what the server sent.</summary>
    public HostFault FaultOf(ReplyFault wrong)
    {
        const int QuotedOctetsMax = 200;
        var fault = HostFault.Of(wrong);
        var quote = ReplyView.Transcribe(_input.AsSpan(_start, Math.Min(_end - _start, QuotedOctetsMax)));
        return WithUnreadRefusal(fault with { Reply = fault.Reply with { Text = $"{fault.Reply.Text}: {quote}" } });
    }

    public async ValueTask ConnectAsync(IPAddress address, int port)
    {
        await _socket.ConnectAsync(new IPEndPoint(address, port)).ConfigureAwait(false);
        Address = address;
        _stream = new NetworkStream(_socket, ownsSocket: true);
    }

    /// <summary>Everything from now on goes through TLS.</summary>
    public async ValueTask SecureAsync(SslClientAuthenticationOptions options)
    {
        var tls = new SslStream(_stream!, leaveInnerStreamOpen: false);
        _stream = tls;
        await tls.AuthenticateAsClientAsync(options, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>The step that begins now has this long; one check a second for all connections sees to it.</summary>
    public void Allow(TimeSpan time) =>
        Volatile.Write(ref _deadline, clock.GetTimestamp() + (long)(time.TotalSeconds * clock.TimestampFrequency));

    /// <summary>Nothing is awaited from the host.</summary>
    public void Rest() => Volatile.Write(ref _deadline, long.MaxValue);

    public bool IsLate(long now) => now > Volatile.Read(ref _deadline);

    /// <summary>The reply is valid until the next <see cref="FillAsync"/>.</summary>
    public bool TryRead(out ReplyView reply, out ReplyFault fault)
    {
        if (!ReplyReader.TryRead(_input.AsSpan(_start.._end), out reply, out fault))
        {
            return false;
        }

        _start += reply.Octets.Length;
        return true;
    }

    /// <summary>A whole reply is there, or a fault; nothing is taken.</summary>
    public bool HasReply(out ReplyFault fault) => ReplyReader.TryRead(_input.AsSpan(_start.._end), out _, out fault);

    /// <returns>False: the host has closed the connection.</returns>
    public async ValueTask<bool> FillAsync()
    {
        if (_start > 0)
        {
            _input.AsSpan(_start.._end).CopyTo(_input);
            _end -= _start;
            _start = 0;
        }

        var count = await _stream!.ReadAsync(_input.AsMemory(_end)).ConfigureAwait(false);
        _end += count;
        return count > 0;
    }

    /// <summary>Sends what was written into <see cref="Output"/>, in one piece.</summary>
    public async ValueTask FlushAsync()
    {
        if (Output.WrittenCount > 0)
        {
            await _stream!.WriteAsync(Output.WrittenMemory).ConfigureAwait(false);
            Output.ResetWrittenCount();
        }
    }

    public ValueTask WriteAsync(ReadOnlyMemory<byte> octets) => _stream!.WriteAsync(octets);

    /// <param name="why">Null: the transfer was cancelled.</param>
    public void End(HostFault? why)
    {
        _isCancelled |= why is null;
        _endedBy ??= why;
        _socket.Dispose();
    }

    /// <summary>QUIT, and the reply or the time for it (RFC 5321 §4.1.1.10).</summary>
    public async ValueTask QuitAsync(TimeSpan time)
    {
        try
        {
            Allow(time);
            Output.ResetWrittenCount();
            Output.Write("QUIT\r\n"u8);
            await FlushAsync().ConfigureAwait(false);
            _start = _end = 0;
            await FillAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (IsBreak(e))
        {
            // It ends either way.
        }
    }

    public void Dispose()
    {
        _stream?.Dispose();
        _socket.Dispose();
    }

    private HostFault WithUnreadRefusal(HostFault fault) =>
        ReplyReader.FindRefusal(_input.AsSpan(_start.._end)) is { } refusal ? fault with { Reply = refusal } : fault;

    /// <summary>What sockets and TLS throw when the host or the network fails, or <see cref="End"/> came.</summary>
    public static bool IsBreak(Exception e) =>
        e is IOException or SocketException or ObjectDisposedException
            or System.Security.Authentication.AuthenticationException;
}
