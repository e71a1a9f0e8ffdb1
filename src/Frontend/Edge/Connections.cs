using MailCluster.Actors.Diagnosis;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Shared;
using Microsoft.AspNetCore.Connections;

namespace MailCluster.Frontend.Edge;

/// <summary>
/// Opens and closes all client connections. Closing releases the connection's slots and logs why it ended.
/// </summary>
internal sealed class Connections(
    IdleClock clock, ConnectionAdmission admission, EdgeMetrics metrics, ActivityRecorder activity,
    SessionIds sessions, ILogger<Connections> log)
{
    public ClientConnection Begin(ConnectionContext transport, MailBinding binding)
    {
        metrics.Opened(binding.Edge.Protocol);
        return new ClientConnection(transport, clock, binding.Edge.ConnectionTimeout, binding.Edge.InactivityTimeout)
        {
            Binding = binding,
            Id = admission.NextConnection(),
        };
    }

    /// <summary>Counts a connection for its client's address, once it has been admitted or refused.</summary>
    public void Count(ClientConnection connection) => activity.CountConnection(
        EdgeText.Of(connection.Remote.Address),
        connection.Slot.Refusal is { } why ? ConnectionRefusals.Describe(why) : null);

    /// <summary>Runs a step before the session exists, such as reading the PROXY header.</summary>
    /// <param name="step">Returns null to continue, or the reason to close the connection.</param>
    /// <returns>False if the connection has ended.</returns>
    public async ValueTask<bool> TakeStepAsync(
        ClientConnection connection, BindingEdge binding, Func<ClientConnection, ValueTask<ConnectionEndReason?>> step)
    {
        ConnectionEndReason? end;
        try
        {
            end = await step(connection).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException)
        {
            end = connection.Expired ?? ConnectionEndReason.ClientClosed;
        }
        catch (Exception e)
        {
            EdgeLog.ConnectionFault(log, binding.Name, e);
            end = ConnectionEndReason.ServerFault;
        }

        if (end is not { } reason)
        {
            return true;
        }

        _ = EndAsync(connection, binding, reason);
        return false;
    }

    /// <summary>
    /// Closes a connection. Callers need not await it: it never throws, and a timer aborts a client that does not read.
    /// </summary>
    /// <param name="driver">Null if the connection never had a session.</param>
    public async Task EndAsync(
        ClientConnection connection, BindingEdge binding, ConnectionEndReason reason, IProtocolDriver? driver = null)
    {
        connection.Ended = reason;
        await (driver?.WritingOutput ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            await connection.LeaveSessionAsync().ConfigureAwait(false);

            // Free the slot before closing, so that a client that reconnects at once is not counted twice.
            admission.Leave(connection, binding);
            Account(connection, binding, reason, driver);
        }
        catch (Exception e)
        {
            EdgeLog.ConnectionFault(log, binding.Name, e);
        }

        try
        {
            await connection.CloseAsync().ConfigureAwait(false);
        }
        catch (Exception e)
        {
            EdgeLog.ConnectionFault(log, binding.Name, e);
        }
    }

    /// <summary>Writes the metrics and the log line of a connection that has ended.</summary>
    private void Account(
        ClientConnection connection, BindingEdge binding, ConnectionEndReason reason, IProtocolDriver? driver)
    {
        metrics.Ended(binding.Protocol, reason, connection.Age);
        var errorsBeforeSession = reason == ConnectionEndReason.ProxyHeader ? 1 : 0;
        metrics.ProtocolErrors(binding.Protocol, driver?.ProtocolErrors ?? errorsBeforeSession);

        // A listener on [::] sees IPv4 clients as IPv4-mapped addresses.
        var address = connection.Remote.Address;
        EdgeLog.ConnectionEnded(
            log, binding.Protocol, binding.Name, address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address, reason,
            Math.Round(connection.Age.TotalSeconds, 3), driver?.Commands ?? 0, driver?.Messages ?? 0,
            connection.OctetsIn, connection.OctetsOut, connection.Tls?.Protocol ?? "plain", sessions.Of(connection.Id),
            connection.LastUser?.TenantName ?? "", connection.LastUser?.Address ?? "");
    }
}
