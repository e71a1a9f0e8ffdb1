using System.Globalization;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Edge.Diagnosis;

/// <summary>Formats the id by which logs, spans and the command "user sessions" name a connection.</summary>
internal sealed class SessionIds(MailClusterOptions options)
{
    /// <param name="connection">The number of the connection, or 0 for an HTTP request, which has no session.</param>
    public string Of(long connection) =>
        connection == 0 ? "" : string.Create(CultureInfo.InvariantCulture, $"{options.Node.Name}-{connection}");
}
