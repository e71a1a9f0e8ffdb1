using System.Globalization;
using System.Text.Json;
using MailCluster.Admin.Nodes;
using MailCluster.Admin.Sessions;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Options;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Lists and ends the sessions that a user has on this node. It searches the open connections for each question, so a
/// login has nothing to register.
/// </summary>
internal sealed class OpenSessions(IdleClock connections, MailClusterOptions options) : INodeAnswerer
{
    private const int ListedMax = 1000;

    public string Answer(string argument)
    {
        var question = JsonSerializer.Deserialize(argument, SessionJson.Default.SessionQuestion)!;
        var found = connections.Connections()
            .Where(connection => connection is { Login.User.Account.Value: var account, Ended: null, Expired: null }
                && account == question.Account && (question.Id is null || question.Id == IdOf(connection)))
            .OrderBy(static connection => connection.Id).ToList();
        var answer = new NodeSessions([.. found.Take(ListedMax).Select(View)], found.Count);
        if (question.Ends)
        {
            found.ForEach(static connection => connection.RequestEnd(ConnectionEndReason.EndedByAdministrator));
        }

        return JsonSerializer.Serialize(answer, SessionJson.Default.NodeSessions);
    }

    private string IdOf(ClientConnection connection) =>
        string.Create(CultureInfo.InvariantCulture, $"{options.Node.Name}-{connection.Id}");

    private SessionView View(ClientConnection connection)
    {
        var (login, address) = (connection.Login!, connection.LoginAddress);
        return new(
            IdOf(connection), options.Node.Name, login.Protocol,
            (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString(),
            connections.Time.GetUtcNow() - connection.Age, connection.IdleMilliseconds / 1000, connection.Tls?.Protocol,
            login.User.AppPassword?.ToString(CultureInfo.InvariantCulture));
    }
}
