using System.Globalization;
using System.Text.Json;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.Sessions;

/// <summary>Lists and ends the mail sessions of a user on all nodes.</summary>
internal sealed class SessionOperations(
    CallerDirectory lookup, NodeQuestions nodes, AuditLog auditLog, ISqlEngine engine)
{
    /// <summary>An id is a node's name and a number.</summary>
    private const int IdLengthMax = 300;

    public Task<Outcome<SessionsView>> ListAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken).RunAsync<SessionsView>(async user =>
            await AskAsync(user, new(user.Id.Value, null, Ends: false), cancellationToken));

    public Task<Outcome<SessionsView>> FindAsync(
        Caller caller, string address, string id, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken).Validate(() => Check(id))
        .RunAsync<SessionsView>(async user =>
            await AskAsync(user, new(user.Id.Value, id, Ends: false), cancellationToken));

    /// <param name="id">Null ends all of the user's sessions, and logs the user out of the console.</param>
    /// <returns>The sessions that were ended. A session that has already ended is not an error.</returns>
    public Task<Outcome<SessionsView>> EndAsync(
        Caller caller, string address, string? id, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ResetPassword, address, cancellationToken).RunAsync<SessionsView>(async user =>
        {
            if (id is not null && Check(id) is { } invalid)
            {
                return invalid;
            }

            // The entry comes first, so that no session is ended without one. Users keep their own console login.
            using (var audit = caller.Audit("user.end-sessions", user).Set("sessions", id ?? "all", null))
            {
                if (id is null && caller.Account != user.Id)
                {
                    await WebSessionStore.RemoveAllAsync(engine, user.Id.Value, cancellationToken);
                }

                await auditLog.RecordAsync(audit, cancellationToken);
            }

            return await AskAsync(user, new(user.Id.Value, id, Ends: true), cancellationToken);
        });

    private static Refusal? Check(string id) => id.Length > IdLengthMax || id.Any(char.IsControl)
        ? Refusal.Invalid("The session id", "Use an id from the list of sessions.")
        : null;

    private static SessionView WithName(SessionView session, AccountRecord user)
    {
        if (session.AppPassword is not { } number)
        {
            return session;
        }

        var used = user.AppPasswords
            .FirstOrDefault(each => each.Number.ToString(CultureInfo.InvariantCulture) == number);
        return session with { AppPassword = used?.Name ?? "(revoked)" };
    }

    private async Task<SessionsView> AskAsync(
        AccountRecord user, SessionQuestion question, CancellationToken cancellationToken)
    {
        var asked = await nodes.AskAsync(
            SessionQuestion.Kind, JsonSerializer.Serialize(question, SessionJson.Default.SessionQuestion),
            cancellationToken);
        var answers = asked.Answers
            .Select(static answer => JsonSerializer.Deserialize(answer.Text, SessionJson.Default.NodeSessions)!)
            .ToList();
        var sessions = answers.SelectMany(static answer => answer.Items)
            .OrderBy(static session => session.Connected)
            .Select(session => WithName(session, user));
        return new([.. sessions], answers.Sum(static answer => answer.Total), asked.Silent);
    }
}
