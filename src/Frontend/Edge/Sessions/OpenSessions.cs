using System.Globalization;
using System.Text.Json;
using MailCluster.Actors.Diagnosis;
using MailCluster.Admin.Access.Sessions;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Edge.Tls;
using MailCluster.Frontend.Options;
using MailCluster.Intake.Http;
using MailCluster.Shared;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Lists and ends the sessions that a user has on this node. It searches the open connections for each question, so a
/// login has nothing to register.
/// </summary>
internal sealed class OpenSessions(
    IdleClock connections, HttpSessions streams, SessionIds ids, RunningCommands commands, MailClusterOptions options)
    : INodeAnswerer
{
    private const int ListedMax = 1000;

    public string Answer(string argument)
    {
        var question = JsonSerializer.Deserialize(argument, SessionJson.Default.SessionQuestion)!;
        var found = connections.Connections()
            .Where(connection => connection is { Login.User.Account.Value: var account, Ended: null, Expired: null }
                && account == question.Account && (question.Id is null || question.Id == IdOf(connection)))
            .OrderBy(static connection => connection.Id).ToList();
        var open = Array.FindAll(streams.Of(question.Account), stream =>
            !stream.HasEnded && (question.Id is null || question.Id == IdOf(stream)));
        var running = commands.List().ToLookup(static one => one.Connection, static one => one.Name);
        var views = found.Select(one => View(one) with { Command = running[one.Id].FirstOrDefault() });
        var answer = new NodeSessions([.. open.Select(View).Concat(views).Take(ListedMax)], open.Length + found.Count);
        if (question.Ends)
        {
            found.ForEach(static connection => connection.RequestEnd(ConnectionEndReason.EndedByAdministrator));
            Array.ForEach(open, static stream => stream.End());
        }

        return JsonSerializer.Serialize(answer, SessionJson.Default.NodeSessions);
    }

    private string IdOf(ClientConnection connection) => ids.Of(connection.Id);

    private string IdOf(HttpSession stream) =>
        string.Create(CultureInfo.InvariantCulture, $"{options.Node.Name}-h{stream.Id}");

    private SessionView View(HttpSession stream) => new(
        IdOf(stream), options.Node.Name, stream.Protocol, EdgeText.Of(stream.Client), stream.Connected,
        (long)connections.Time.GetElapsedTime(stream.LastActive).TotalSeconds,
        stream.Tls is { } version ? TlsFacts.NameOf(version) : null,
        stream.User.AppPassword?.ToString(CultureInfo.InvariantCulture));

    private SessionView View(ClientConnection connection)
    {
        var (login, address) = (connection.Login!, connection.LoginAddress);
        return new(
            IdOf(connection), options.Node.Name, login.Protocol,
            (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString(),
            connections.Time.GetUtcNow() - connection.Age, connection.IdleMilliseconds / 1000, connection.Tls?.Protocol,
            login.User.AppPassword?.ToString(CultureInfo.InvariantCulture), Passed: login.IsPassed);
    }
}
