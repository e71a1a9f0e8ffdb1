using MailCluster.Shared;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Accept;

/// <summary>
/// Reads the PROXY protocol header, which starts a proxied connection and gives the client's address.
/// </summary>
internal static class ProxyHeaders
{
    /// <returns>Null on success, or the reason to close the connection.</returns>
    public static async ValueTask<ConnectionEndReason?> ReadAsync(ClientConnection connection)
    {
        while (true)
        {
            var result = await connection.Input.ReadAsync().ConfigureAwait(false);
            var buffer = result.Buffer;
            var status = ProxyHeader.TryParse(buffer, out var header, out var consumed);
            if (status == ProxyHeaderStatus.Complete)
            {
                connection.Received(buffer.Slice(0, consumed).Length);
                connection.Input.AdvanceTo(consumed);
                connection.Remote = header!.Source ?? connection.Remote;
                connection.Local = header.Destination ?? connection.Local;
                return null;
            }

            connection.Input.AdvanceTo(buffer.Start, buffer.End);
            if (status == ProxyHeaderStatus.Invalid || result.IsCompleted || connection.Expired is not null)
            {
                return connection.Expired ?? ConnectionEndReason.ProxyHeader;
            }
        }
    }
}
