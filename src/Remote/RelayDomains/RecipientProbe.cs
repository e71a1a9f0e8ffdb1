using System.Net;
using System.Text;
using MailCluster.Remote.Smtp;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Smtp.Client;

namespace MailCluster.Remote.RelayDomains;

internal enum ProbeResult
{
    Exists,
    Unknown,

    /// <summary>The server gave no definite answer for this recipient.</summary>
    Deferred,

    /// <summary>No server could be asked about any recipient.</summary>
    Unreachable,
}

/// <param name="Detail">The server and its reply, or the reason why there was none.</param>
internal sealed record ProbeAnswer(ProbeResult State, string Detail);

/// <summary>Asks a relay host whether it accepts a recipient, with MAIL and RCPT but no message.</summary>
/// <remarks>
/// Probes have their own connection limits, so that they neither wait for deliveries nor delay them. Each uses a new
/// connection, because servers slow down or close a connection after some unknown recipients.
/// </remarks>
internal sealed class RecipientProbe(
    IRouteFinder routes, SmtpClientOptions options, RemoteMetrics metrics, TimeProvider time) : IAsyncDisposable
{
    /// <summary>The sending client waits meanwhile, for at least 5 minutes (RFC 5321 §4.5.3.2.3).</summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan StepMax = TimeSpan.FromSeconds(10);
    private static readonly ProbeAnswer Busy = new(ProbeResult.Deferred, "Too many recipients are being verified");

    private readonly SmtpClientOptions _options = options with
    {
        ConnectionsPerHostMax = 10,
        ConnectionsMax = 200,
        WaitingMax = 1000,
        FreeConnectionMax = StepMax,
        DrainMax = TimeSpan.FromSeconds(1),
        Times = new() { Connect = StepMax / 2, Greeting = StepMax, Hello = StepMax },
    };

    private readonly Lock _gate = new();

    /// <summary>Created on first use, because it has a timer.</summary>
    private ConnectionSlots? _slots;

    /// <param name="greeted">Receives the name with which the server has answered EHLO.</param>
    public async Task<ProbeAnswer> AskAsync(QueueKey queue, string address, Action<string>? greeted = null)
    {
        using var deadline = new CancellationTokenSource(TimeMax, time);
        try
        {
            var route = await routes.FindAsync(queue, deadline.Token);
            if (route is not RouteAnswer.Hosts hosts)
            {
                var why = route is RouteAnswer.NotNow notNow ? notNow.Why : ((RouteAnswer.Never)route).Why;
                return new(ProbeResult.Unreachable, why.Text);
            }

            var answer = Busy;
            foreach (var host in hosts.InOrder)
            {
                foreach (var target in host.Addresses)
                {
                    answer = await AskAsync(host, target, address, greeted, deadline.Token);
                    if (answer.State != ProbeResult.Unreachable)
                    {
                        return answer;
                    }
                }
            }

            return answer;
        }
        catch (OperationCanceledException)
        {
            return new(ProbeResult.Unreachable, "The relay host did not answer in time");
        }
    }

    public ValueTask DisposeAsync() => _slots?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>
    /// A refusal by policy (X.7.x), such as "relay access denied", or of the command itself says nothing about the
    /// recipient. Treating it as final would bounce all mail because of a wrong setting.
    /// </summary>
    private static ProbeResult ResultOf(HostReply reply) => reply.Code switch
    {
        < 300 => ProbeResult.Exists,
        550 or 551 or 553 when !reply.Status.StartsWith("5.7.", StringComparison.Ordinal) => ProbeResult.Unknown,
        >= 500 when reply.Status is "5.1.1" or "5.1.3" or "5.2.1" => ProbeResult.Unknown,
        _ => ProbeResult.Deferred,
    };

    private static ProbeAnswer Answer(ProbeResult result, RemoteHost host, HostReply reply) =>
        new(result, $"{host.Name}: {HostFault.ReplyOf(reply)}");

    private static async Task<HostReply> ExchangeAsync(RemoteConnection connection)
    {
        try
        {
            connection.Allow(StepMax);
            await connection.FlushAsync();
            ReplyFault fault;
            while (!connection.HasReply(out fault))
            {
                if (!await connection.FillAsync())
                {
                    return connection.Fault.Reply with { Code = 0 };
                }
            }

            return fault == ReplyFault.None && connection.TryRead(out var reply, out _)
                ? reply.Keep() : connection.FaultOf(fault).Reply with { Code = 0 };
        }
        catch (Exception e) when (RemoteConnection.IsBreak(e))
        {
            return connection.Fault.Reply with { Code = 0 };
        }
    }

    private static async Task<ProbeAnswer> AskAsync(RemoteConnection connection, RemoteHost host, string address)
    {
        var isUtf8 = !Ascii.IsValid(address);
        if (isUtf8 && !connection.Capabilities.Offers(HostExtensions.SmtpUtf8))
        {
            return new(ProbeResult.Unknown, $"{host.Name} does not support UTF-8 addresses");
        }

        var recipient = new ClientRecipient(address, NotifyOn.None, null);
        ClientCommands.WriteMail(
            connection.Output,
            new ClientEnvelope("", [recipient], 0, SmtpBodyKind.SevenBit, isUtf8, false, ReturnedPart.Unsaid, null),
            connection.Capabilities);
        var reply = await ExchangeAsync(connection);
        if (reply.Code is 0 or >= 300)
        {
            return Answer(ProbeResult.Unreachable, host, reply);
        }

        ClientCommands.WriteRecipient(connection.Output, recipient, connection.Capabilities, isUtf8);
        reply = await ExchangeAsync(connection);
        return Answer(reply.Code == 0 ? ProbeResult.Deferred : ResultOf(reply), host, reply);
    }

    private async Task<ProbeAnswer> AskAsync(
        RemoteHost host, IPAddress target, string address, Action<string>? greeted, CancellationToken deadline)
    {
        ConnectionSlots slots;
        lock (_gate)
        {
            slots = _slots ??= new(_options, metrics, time);
        }

        var key = new HostKey(host, host.Tls);
        if ((await slots.TakeAsync(key, deadline)).Grant is SlotGrant.Busy or SlotGrant.Draining)
        {
            return Busy;
        }

        RemoteConnection? connection = null;
        try
        {
            (connection, var fault) =
                await new ConnectionOpener(_options, slots, metrics, time).OpenAsync(host, key, target, deadline);
            if (connection is null)
            {
                return fault!.Reason == HostFailure.Loop
                    ? new(ProbeResult.Unreachable, $"The relay host {host.Name} is this server, so mail would loop")
                    : Answer(ProbeResult.Unreachable, host, fault.Reply);
            }

            greeted?.Invoke(connection.Capabilities.Name);
            var answer = await AskAsync(connection, host, address);
            await connection.QuitAsync(_options.Times.Quit);
            return answer;
        }
        finally
        {
            if (connection is not null)
            {
                slots.Close(connection);
            }

            slots.Free(key);
        }
    }
}
