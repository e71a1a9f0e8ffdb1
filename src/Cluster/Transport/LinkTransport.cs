using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Remote.Transport;
using MailCluster.Actors.Runtime;

namespace MailCluster.Frontend.Cluster.Transport;

/// <summary>
/// An Akka.Remote transport on plain sockets, configured in cluster.conf. It is wire-compatible with Akka's own
/// transport, which wakes a dedicated thread for every message. This one does the work on the sender's and the socket's
/// threads.
/// </summary>
internal sealed class LinkTransport : Akka.Remote.Transport.Transport, IDisposable
{
    /// <summary>Pause in accepting after the system has run out of sockets or memory.</summary>
    private static readonly TimeSpan s_acceptPause = TimeSpan.FromMilliseconds(100);

    private readonly ConcurrentDictionary<LinkConnection, bool> _connections = new();
    private readonly CancellationTokenSource _end = new();
    private readonly CancellationToken _ending;
    private readonly LinkSetup _setup;
    private readonly TimeProvider _time;
    private readonly TimeSpan _flushWait;
    private Socket? _listener;
    private Address _local = Address.AllSystems;
    private int _inbound;

    /// <summary>The constructor that Akka calls by reflection.</summary>
    public LinkTransport(ActorSystem system, Config config)
    {
        (System, Config) = (system, config);
        _ending = _end.Token;
        _setup = LinkSetup.Of(system);
        _time = NodeSetup.Of(system).Time;
        _flushWait = system.Settings.Config.GetTimeSpan("akka.remote.flush-wait-on-shutdown");
        SchemeIdentifier = _setup.Address.Scheme;
        MaximumPayloadBytes = LinkConnection.FrameMax;
    }

    public override bool IsResponsibleFor(Address remote) => true;

    public override Task<(Address, TaskCompletionSource<IAssociationEventListener>)> Listen()
    {
        var endpoint = _setup.Address.Listens;
        _listener = new Socket(endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (endpoint.Address.Equals(IPAddress.IPv6Any))
            {
                _listener.DualMode = true;
            }

            _listener.Bind(endpoint);
            _listener.Listen();
        }
        catch
        {
            _listener.Dispose();
            throw;
        }

        _local = _setup.Address.Self(((IPEndPoint)_listener.LocalEndPoint!).Port);
        var events = new TaskCompletionSource<IAssociationEventListener>();
        _ = AcceptAsync(_listener, events.Task);
        return Task.FromResult((_local, events));
    }

    /// <exception cref="LinkFaultException">The peer is unreachable, or the TLS handshake fails.</exception>
    public override async Task<AssociationHandle> Associate(Address remoteAddress)
    {
        var host = remoteAddress.Host.Trim('[', ']');
        using var patience = Patience();
        var socket = IPAddress.TryParse(host, out var address)
            ? new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
            : new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync(host, remoteAddress.Port!.Value, patience.Token).ConfigureAwait(false);
            var plain = Prepared(socket);
            var stream = _setup.Credentials is { } credentials
                ? await credentials.DialAsync(plain, host, patience.Token).ConfigureAwait(false)
                : plain;
            return Add(socket, stream, remoteAddress);
        }
        catch (Exception failure)
        {
            socket.Dispose();
            throw failure switch
            {
                LinkFaultException => failure,
                OperationCanceledException => new LinkFaultException(LinkFault.Unreachable, "no answer in time"),
                _ => new LinkFaultException(LinkFault.Unreachable, failure.Message),
            };
        }
    }

    public override async Task<bool> Shutdown()
    {
        await _end.CancelAsync().ConfigureAwait(false);
        _listener?.Dispose();
        foreach (var connection in _connections.Keys)
        {
            connection.Part();
        }

        await Task.WhenAll(_connections.Keys.Select(static connection => connection.Ended)).ConfigureAwait(false);
        Dispose();
        return true;
    }

    public void Dispose()
    {
        _end.Dispose();
        _listener?.Dispose();
    }

    private static NetworkStream Prepared(Socket socket)
    {
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>Time limit for setting up one connection.</summary>
    private CancellationTokenSource Patience()
    {
        var patience = CancellationTokenSource.CreateLinkedTokenSource(_ending);
        patience.CancelAfter(_setup.Around.Options.ConnectTimeout);
        return patience;
    }

    private async Task AcceptAsync(Socket listener, Task<IAssociationEventListener> events)
    {
        var taker = await events.ConfigureAwait(false);
        while (!_ending.IsCancellationRequested)
        {
            try
            {
                _ = TakeAsync(await listener.AcceptAsync(_ending).ConfigureAwait(false), taker);
            }
            catch (Exception failure) when (failure is OperationCanceledException or ObjectDisposedException)
            {
                return;
            }
            catch (SocketException)
            {
                // Out of file descriptors or memory. New connections wait in the kernel's backlog.
                await Task.Delay(s_acceptPause, _time).ConfigureAwait(false);
            }
        }
    }

    private async Task TakeAsync(Socket socket, IAssociationEventListener taker)
    {
        var from = "";
        try
        {
            if (Interlocked.Increment(ref _inbound) > _setup.Around.Options.InboundMax)
            {
                return;
            }

            var caller = _setup.Address.Caller((IPEndPoint)socket.RemoteEndPoint!);
            from = caller.Host;
            Stream stream = Prepared(socket);
            if (_setup.Credentials is { } credentials)
            {
                using var patience = Patience();
                stream = await credentials.AnswerAsync(stream, patience.Token).ConfigureAwait(false);
            }

            // From here on, akka.remote.handshake-timeout closes a connection that sends nothing.
            var connection = Add(socket, stream, caller);
            taker.Notify(new InboundAssociation(connection));
            await connection.Ended.ConfigureAwait(false);
        }
        catch (LinkFaultException refused)
        {
            _setup.Around.Refused(refused.Fault, from, refused.Message);
        }
        catch (Exception failure) when (failure is SocketException or IOException or OperationCanceledException
            or ObjectDisposedException)
        {
            // The peer disconnected, or the handshake timed out.
        }
        finally
        {
            socket.Dispose();
            Interlocked.Decrement(ref _inbound);
        }
    }

    private LinkConnection Add(Socket socket, Stream stream, Address remote)
    {
        var connection = new LinkConnection(socket, stream, _local, remote, _flushWait, _setup.Around);
        _connections[connection] = true;
        _ = ServeAsync(connection);
        if (_ending.IsCancellationRequested)
        {
            connection.Part();
        }

        return connection;
    }

    private async Task ServeAsync(LinkConnection connection)
    {
        _ = connection.ReadAsync();
        await connection.Ended.ConfigureAwait(false);
        _connections.TryRemove(connection, out _);
    }
}
