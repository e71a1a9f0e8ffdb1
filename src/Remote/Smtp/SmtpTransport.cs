using System.Diagnostics;
using System.Runtime.CompilerServices;
using MailCluster.Actors.Outbound;
using MailCluster.Shared;

namespace MailCluster.Remote.Smtp;

/// <summary>
/// Brings messages to hosts elsewhere by SMTP. Hosts and their addresses are tried in order until one has answered for
/// the message; connections are kept for the next one.
/// </summary>
public sealed class SmtpTransport : IRemoteTransport, IAsyncDisposable
{
    private static readonly RemoteReply Congested =
        new(0, "4.4.5", "All connections that may be open to the host were in use");

    private static readonly RemoteReply Draining = new(0, "4.3.2", "This node is going down");

    private readonly IRouteFinder _routes;
    private readonly IOutgoingMail _mail;
    private readonly SmtpClientOptions _options;
    private readonly RemoteMetrics _metrics;
    private readonly ConnectionPlaces _places;
    private readonly ConnectionOpener _opener;
    private readonly MessageSender _sender;
    private readonly DeadAddresses _dead;

    /// <param name="clock">For time-outs, durations and the validity of certificates.</param>
    public SmtpTransport(
        IRouteFinder routes, IOutgoingMail mail, SmtpClientOptions options, RemoteMetrics metrics, TimeProvider clock)
    {
        _routes = routes;
        _mail = mail;
        _options = options;
        _metrics = metrics;
        _places = new ConnectionPlaces(options, metrics, clock);
        _opener = new ConnectionOpener(options, _places, metrics, clock);
        _sender = new MessageSender(mail, options, metrics, clock);
        _dead = new DeadAddresses(clock);
    }

    public async Task<TransferEnd> SendAsync(Transfer transfer, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(transfer);
        cancellationToken.ThrowIfCancellationRequested();
        var route = await _routes.FindAsync(transfer.Queue, cancellationToken).ConfigureAwait(false);
        var end = route switch
        {
            RouteAnswer.Hosts hosts => await TryAsync(hosts, transfer, cancellationToken).ConfigureAwait(false),
            RouteAnswer.Never never => new TransferEnd.Impossible("", never.Why),
            RouteAnswer.NotNow notNow => new TransferEnd.Unreachable("", notNow.Why),
            _ => throw new UnreachableException(),
        };

        // RFC 8689 §4.2.2: "TLS-Required: No" follows the domain's policies if it can. REQUIRETLS overrules it (§4.1).
        return end is TransferEnd.Unreachable && !transfer.RequiresTls && route.WithoutPolicies is { } unrestricted
            && (await _mail.ReadExemptionsAsync(transfer, cancellationToken).ConfigureAwait(false)).IsTlsOptional
                ? await TryAsync(unrestricted, transfer, cancellationToken).ConfigureAwait(false)
                : end;
    }

    public bool HasOwnRoute(QueueKey queue) => _routes.HasOwnRoute(queue);

    /// <summary>Takes no more transfers, waits for those on their way, and ends all connections.</summary>
    public ValueTask DisposeAsync() => _places.DisposeAsync();

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<TransferEnd> TryAsync(
        RouteAnswer.Hosts hosts, Transfer transfer, CancellationToken cancellationToken)
    {
        var budget = new Attempts { Left = _options.AddressesMax };
        HostFault? last = null;
        var lastHost = "";
        var isUnmet = transfer.RequiresTls;
        int? ourselves = null;
        foreach (var host in _dead.InOrder(hosts.InOrder))
        {
            // RFC 5321 §5.1: hosts behind ourselves are farther from the mailbox.
            if (ourselves is not null && hosts.InOrder.IndexOf(host) > ourselves)
            {
                continue;
            }

            lastHost = host.Name;
            if (DemandOf(host, transfer) is not { } demand)
            {
                last = HostFault.NoTls;
                continue;
            }

            var key = new HostKey(host, demand);
            var place = await _places.TakeAsync(key, cancellationToken).ConfigureAwait(false);
            if (place.Grant is PlaceGrant.Busy or PlaceGrant.Draining)
            {
                return new TransferEnd.NotTried(place.Grant is PlaceGrant.Busy ? Congested : Draining);
            }

            var used = await UseAsync(place, host, key, transfer, budget, cancellationToken).ConfigureAwait(false);
            if (used.End is not null)
            {
                return used.End;
            }

            last = used.Fault!;

            // Where only this message demands TLS, broken TLS must not make the domain's other mail wait.
            isUnmet &= last.IsUnmetRequirement
                || (last.Reason == HostFailure.Tls && host.Tls is TlsDemand.Opportunistic);
            if (last.Reason == HostFailure.Loop)
            {
                (ourselves, last) = (hosts.InOrder.IndexOf(host), HostFault.BackupLoop);
                if (ourselves == 0)
                {
                    return new TransferEnd.Impossible(host.Name, HostFault.ReplyOf(HostFault.Loop.Reply));
                }
            }
        }

        if (isUnmet && transfer.Sender.Length == 0
            && (await _mail.ReadExemptionsAsync(transfer, cancellationToken).ConfigureAwait(false)).IsReport)
        {
            // RFC 8689 §5: a report cannot be returned, so it goes like ordinary mail rather than being lost.
            return await TryAsync(hosts, transfer with { RequiresTls = false }, cancellationToken)
                .ConfigureAwait(false);
        }

        // RFC 8689 §4.2.1: a message that needs what no host has goes back.
        return isUnmet
            ? Answer(lastHost, transfer, RecipientFate.Refused, HostFault.ReplyOf(
                last!.Reason == HostFailure.RequireTls ? last.Reply : HostFault.EncryptionNeeded))
            : new TransferEnd.Unreachable(lastHost, HostFault.ReplyOf(last!.Reply));
    }

    /// <summary>
    /// Sends over the connection in the place, or over a new one. A kept one that was dead costs a new one, not the
    /// message, and one that has to be reset is tried again.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<SendEnd> UseAsync(
        Place place, RemoteHost host, HostKey key, Transfer transfer, Attempts budget,
        CancellationToken cancellationToken)
    {
        var connection = place.Connection;
        try
        {
            if (connection is not null)
            {
                _metrics.Reused();
                var kept = await _sender.SendAsync(connection, transfer, cancellationToken).ConfigureAwait(false);
                if (kept.MayRepeat && connection.IsUsable)
                {
                    connection.WantsResets = true;
                    kept = await _sender.SendAsync(connection, transfer, cancellationToken).ConfigureAwait(false);
                }

                if (!kept.MayRepeat)
                {
                    return kept;
                }

                _places.Close(connection);
                connection = null;
            }

            HostFault? fault = null;
            foreach (var address in _dead.AddressesOf(host))
            {
                _dead.Trying(address, host.Port);
                (connection, var failed) = await _opener.OpenAsync(host, key, address, cancellationToken)
                    .ConfigureAwait(false);
                if (connection is not null)
                {
                    budget.Left--;
                    var sent = await _sender.SendAsync(connection, transfer, cancellationToken).ConfigureAwait(false);
                    _dead.Tried(address, host.Port, sent.Fault);
                    return sent;
                }

                _dead.Tried(address, host.Port, failed);
                if (ReferenceEquals(failed, HostFault.NoNetwork))
                {
                    continue;
                }

                fault = failed!;
                if (--budget.Left <= 0 || fault.Reason is HostFailure.Loop or HostFailure.Login)
                {
                    break;
                }
            }

            return new SendEnd(null, fault ?? HostFault.NoNetwork);
        }
        finally
        {
            GiveBack(key, connection);
        }
    }

    private void GiveBack(HostKey key, RemoteConnection? connection)
    {
        if (connection is null)
        {
            _places.Free(key);
        }
        else if (!connection.IsUsable)
        {
            _places.Close(connection);
            _places.Free(key);
        }
        else if (connection.Messages >= _options.MessagesMax)
        {
            _ = _places.GiveUpAsync(connection);
        }
        else
        {
            _places.Return(connection);
        }
    }

    /// <summary>
    /// What the host has to show for this message. REQUIRETLS needs a name that was found safely (RFC 8689 §4.2.1)
    /// and a certificate for that name. Null: it cannot be had here.
    /// </summary>
    private static TlsDemand? DemandOf(RemoteHost host, Transfer transfer) => host.Tls switch
    {
        _ when !transfer.RequiresTls => host.Tls,
        TlsDemand.Opportunistic when host.IsNameTrusted => new TlsDemand.Verified([host.Name]),
        TlsDemand.Opportunistic or TlsDemand.Never => null,
        TlsDemand.Encrypted => new TlsDemand.Verified([host.Name]),
        TlsDemand.Dane dane when !CertificateCheck.IsUsable(dane) => new TlsDemand.Verified(dane.Names),
        _ => host.Tls,
    };

    private static TransferEnd.Answered Answer(
        string host, Transfer transfer, RecipientFate fate, RemoteReply why) =>
        new(host, [.. transfer.Recipients.Select(_ => new RecipientEnd(fate, why))], PassesReportsOn: false);

    /// <summary>Addresses that the transfer may still try, over all hosts; each host gets one try anyway.</summary>
    private sealed class Attempts
    {
        public int Left { get; set; }
    }
}
