using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using MailCluster.Actors.Sending;
using MailCluster.Remote.Feedback;
using MailCluster.Remote.OAuth;
using MailCluster.Shared.Smtp.Client;

namespace MailCluster.Remote.Smtp;

/// <summary>Opens a connection and prepares it for MAIL: TCP connect, greeting, EHLO, TLS and AUTH.</summary>
internal sealed class ConnectionOpener(
    SmtpClientOptions options, ConnectionSlots slots, RemoteMetrics metrics, TimeProvider clock)
{
    /// <summary>Data after the STARTTLS reply may have been injected, so the connection is abandoned.</summary>
    private static readonly HostFault InputBeforeTls = new(
        HostFailure.Protocol, new HostReply(0, "4.7.5", "The host sent extra plaintext after its reply to STARTTLS"));

    /// <summary>This counts as a TLS failure, so that opportunistic delivery is retried in plaintext.</summary>
    private static readonly HostFault NoAnswerToStartTls = new(
        HostFailure.Tls, new HostReply(0, "4.7.5", "The host sent no valid reply to STARTTLS"));

    private readonly HashSet<string> _ownNames =
        new([.. options.OwnNames, options.HostName], StringComparer.OrdinalIgnoreCase);

    /// <summary>Opens a connection. If the host refuses an access token, it tries once more with a new one.</summary>
    /// <exception cref="OperationCanceledException">The transfer was cancelled.</exception>
    public async ValueTask<(RemoteConnection? Connection, HostFault? Fault)> OpenAsync(
        RemoteHost host, HostKey key, IPAddress address, CancellationToken cancellationToken)
    {
        if (host.Login is not { Tokens: { } tokens } login)
        {
            return await OpenOnceAsync(host, key, address, cancellationToken).ConfigureAwait(false);
        }

        try
        {
            var token = await tokens.GetAsync(null, cancellationToken).ConfigureAwait(false);
            var opened = await OpenWithAsync(token).ConfigureAwait(false);
            return opened.Fault is not { Reason: HostFailure.Login, Reply.Code: 535 } ? opened
                : await OpenWithAsync(await tokens.GetAsync(token, cancellationToken).ConfigureAwait(false))
                    .ConfigureAwait(false);
        }
        catch (OAuthException fault)
        {
            metrics.Failed(HostFailure.Login);
            return (null, new HostFault(HostFailure.Login, new HostReply(0, "4.7.0", fault.Message)));
        }

        ValueTask<(RemoteConnection? Connection, HostFault? Fault)> OpenWithAsync(string token) =>
            OpenOnceAsync(host with { Login = login with { Password = token } }, key, address, cancellationToken);
    }

    /// <summary>If opportunistic TLS fails, this reconnects in plaintext (RFC 7435 §3).</summary>
    private async ValueTask<(RemoteConnection? Connection, HostFault? Fault)> OpenOnceAsync(
        RemoteHost host, HostKey key, IPAddress address, CancellationToken cancellationToken)
    {
        var source = key.Pool is null ? null : NextSource(key.Pool, address.AddressFamily);
        if (key.Pool is not null && source is null)
        {
            return (null, HostFault.NoSource);
        }

        var opened = await TryAsync(host, key, address, source, mayEncrypt: true, cancellationToken)
            .ConfigureAwait(false);
        if (opened.Fault?.Reason != HostFailure.Tls || key.Tls is not TlsDemand.Opportunistic || host.IsTlsFromStart)
        {
            return opened;
        }

        var plain = await TryAsync(host, key, address, source, mayEncrypt: false, cancellationToken)
            .ConfigureAwait(false);
        plain.Connection?.IsDowngraded = true;
        return plain.Fault is { Reply.Code: 0 } && opened.Fault.Reply.Code != 0 ? opened : plain;
    }

    /// <summary>Chooses one of the pool's addresses of this family, or returns null if it has none.</summary>
    private static SourceAddress? NextSource(SourcePool pool, AddressFamily family) =>
        pool.Addresses.RemoveAll(one => one.Address.AddressFamily != family) is { IsEmpty: false } usable
            ? usable[Random.Shared.Next(usable.Length)] : null;

    private async ValueTask<(RemoteConnection? Connection, HostFault? Fault)> TryAsync(
        RemoteHost host, HostKey key, IPAddress address, SourceAddress? source, bool mayEncrypt,
        CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var began = clock.GetTimestamp();
        RemoteConnection connection;
        try
        {
            connection = new RemoteConnection(key, address.AddressFamily, clock) { Source = source };
        }
        catch (SocketException)
        {
            // The machine has no IPv6, or has run out of file descriptors.
            metrics.Failed(HostFailure.Refused);
            return (null, HostFault.NoNetwork);
        }

        slots.Watch(connection);
        HostFault? fault;
        await using (cancellationToken.UnsafeRegister(
            static connection => ((RemoteConnection)connection!).End(null), connection).ConfigureAwait(false))
        {
            fault = await ConnectAsync(connection, address, host.Port).ConfigureAwait(false)
                ?? await IntroduceAsync(connection, host, mayEncrypt).ConfigureAwait(false);
        }

        if (mayEncrypt && !cancellationToken.IsCancellationRequested && host.Reported is { } policy
            && TlsSession.Of(host, address, connection, fault) is { } session)
        {
            options.OnSession?.Invoke(policy.Domain, session);
        }

        if (fault is null && !connection.IsCancelled)
        {
            connection.ClearTimeout();
            connection.IsUsable = true;
            metrics.Opened(connection.IsEncrypted, clock.GetElapsedTime(began));
            return (connection, null);
        }

        slots.Close(connection);
        cancellationToken.ThrowIfCancellationRequested();
        metrics.Failed(fault!.Reason);
        return (null, fault);
    }

    private async ValueTask<HostFault?> ConnectAsync(RemoteConnection connection, IPAddress address, int port)
    {
        try
        {
            connection.Allow(options.Times.Connect);
            await connection.ConnectAsync(address, port).ConfigureAwait(false);
            return null;
        }
        catch (SocketException e) when (e.SocketErrorCode != SocketError.OperationAborted)
        {
            return e.SocketErrorCode switch
            {
                SocketError.AddressNotAvailable when connection.Source is not null => HostFault.NoSource,
                SocketError.NetworkUnreachable or SocketError.AddressNotAvailable => HostFault.NoNetwork,
                _ => HostFault.Refused,
            };
        }
        catch (Exception e) when (RemoteConnection.IsBreak(e))
        {
            return connection.Fault;
        }
    }

    private async ValueTask<HostFault?> IntroduceAsync(RemoteConnection connection, RemoteHost host, bool mayEncrypt)
    {
        try
        {
            var isDemanded = connection.Key.Tls is not (TlsDemand.Opportunistic or TlsDemand.Never);
            if (host.IsTlsFromStart && await SecureAsync(connection, host).ConfigureAwait(false) is { } noTls)
            {
                return noTls;
            }

            var fault = await GreetAsync(connection, isUnderNewTls: false).ConfigureAwait(false);
            if (fault is null && !connection.IsEncrypted && mayEncrypt && connection.Key.Tls is not TlsDemand.Never)
            {
                fault = await StartTlsAsync(connection, host, isDemanded).ConfigureAwait(false);
            }

            return fault ?? (host.Login is { } login
                ? await LogInAsync(connection, login).ConfigureAwait(false)
                : null);
        }
        catch (Exception e) when (RemoteConnection.IsBreak(e))
        {
            return connection.Fault;
        }
    }

    private async ValueTask<HostFault?> GreetAsync(RemoteConnection connection, bool isUnderNewTls)
    {
        var opening = new ClientOpening(connection.Source?.HeloName ?? options.HostName);
        var step = isUnderNewTls ? opening.SayHello(connection.Output) : OpeningStep.Reply;
        while (step == OpeningStep.Reply)
        {
            connection.Allow(opening.IsGreeted ? options.Times.Hello : options.Times.Greeting);
            if (await ReadAsync(connection).ConfigureAwait(false) is { } fault)
            {
                return opening.EhloRefusal is { } refusal ? new HostFault(HostFailure.Greeting, refusal) : fault;
            }

            connection.TryRead(out var reply, out _);
            step = opening.Take(reply, connection.Output);
        }

        if (step == OpeningStep.Refused)
        {
            return new HostFault(HostFailure.Greeting, opening.Refusal);
        }

        connection.Capabilities = opening.Abilities!;
        connection.Peer = PeerOf(connection.Capabilities);
        return _ownNames.Contains(connection.Capabilities.Name) ? HostFault.Loop : null;
    }

    /// <summary>Starts TLS and repeats EHLO, because the plaintext reply cannot be trusted (RFC 3207 §4).</summary>
    private async ValueTask<HostFault?> StartTlsAsync(RemoteConnection connection, RemoteHost host, bool isDemanded)
    {
        if (!connection.Capabilities.Offers(HostExtensions.StartTls))
        {
            return isDemanded ? HostFault.NoTls : null;
        }

        connection.Output.Write("STARTTLS\r\n"u8);
        connection.Allow(options.Times.Hello);
        if (await ReadAsync(connection).ConfigureAwait(false) is not null)
        {
            return NoAnswerToStartTls;
        }

        connection.TryRead(out var reply, out _);
        if (!reply.IsPositive)
        {
            // After 421 the server closes the connection, so plaintext delivery needs a new one.
            connection.IsDowngraded = true;
            return isDemanded || reply.Code == 421 ? new HostFault(HostFailure.Tls, reply.Keep()) : null;
        }

        return connection.HasInput ? InputBeforeTls
            : await SecureAsync(connection, host).ConfigureAwait(false)
                ?? await GreetUnderTlsAsync(connection).ConfigureAwait(false);
    }

    /// <summary>
    /// Sends EHLO over TLS. A lost connection here counts as a handshake failure, because a TLS 1.3 client learns of a
    /// rejected handshake only at its first read.
    /// </summary>
    private async ValueTask<HostFault?> GreetUnderTlsAsync(RemoteConnection connection)
    {
        var fault = await GreetAsync(connection, isUnderNewTls: true).ConfigureAwait(false);
        return fault is { Reason: HostFailure.Closed or HostFailure.TimedOut, Reply.Code: 0 }
            ? HostFault.HandshakeFailed : fault;
    }

    private async ValueTask<HostFault?> SecureAsync(RemoteConnection connection, RemoteHost host)
    {
        var check = new CertificateCheck(connection.Key.Tls, options.Roots, clock)
        {
            Tested = host.Reported?.Tested is null ? null : new([host.Name]),
        };
        connection.Allow(options.Times.Hello);
        try
        {
            await connection.SecureAsync(check.OptionsFor(host.Name)).ConfigureAwait(false);
            return null;
        }
        catch (Exception e) when (RemoteConnection.IsBreak(e) || e is CryptographicException)
        {
            return check.HasRefused ? HostFault.WrongCertificate : HostFault.HandshakeFailed;
        }
        finally
        {
            connection.CertificateProblem = check.Problem;
        }
    }

    private async ValueTask<HostFault?> LogInAsync(RemoteConnection connection, RemoteLogin login)
    {
        // A route with Tls: None is the operator's decision to send the password in plaintext (RFC 4954 §4).
        var mayShowPassword = connection.IsEncrypted || connection.Key.Tls is TlsDemand.Never;
        var fault = ClientLogin.Begin(
            login, connection.Capabilities, mayShowPassword, connection.Output, out var exchange);
        var isOver = fault is not null;
        while (!isOver)
        {
            connection.Allow(options.Times.Hello);
            fault = await ReadAsync(connection).ConfigureAwait(false);
            if (fault is not null)
            {
                return fault;
            }

            connection.TryRead(out var reply, out _);
            fault = exchange!.Take(reply, connection.Output, out isOver);
        }

        return fault;
    }

    /// <summary>Sends the buffered commands and waits for a complete reply.</summary>
    private static async ValueTask<HostFault?> ReadAsync(RemoteConnection connection)
    {
        try
        {
            await connection.FlushAsync().ConfigureAwait(false);
            ReplyFault fault;
            while (!connection.HasReply(out fault))
            {
                if (!await connection.FillAsync().ConfigureAwait(false))
                {
                    return connection.Fault;
                }
            }

            return fault == ReplyFault.None ? null : connection.FaultOf(fault);
        }
        catch (Exception e) when (RemoteConnection.IsBreak(e))
        {
            return connection.Fault;
        }
    }

    private static PeerAbilities PeerOf(HostAbilities host) => new(
        host.Offers(HostExtensions.EightBitMime),
        host.Offers(HostExtensions.BinaryMime | HostExtensions.Chunking),
        host.Offers(HostExtensions.SmtpUtf8),
        host.Offers(HostExtensions.Dsn),
        host.Offers(HostExtensions.RequireTls),
        host.OctetsMax);
}
