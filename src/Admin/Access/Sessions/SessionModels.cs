using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Access.Sessions;

internal sealed record SessionView(
    [property: Description("Identifies the session for endSession")] string Id,
    string Node,
    [property: Description("smtp, pop3, imap, or jmap for an event stream")] string Protocol,
    [property: Description("The client's IP address")] string Client,
    DateTimeOffset Connected,
    long IdleSeconds,
    [property: Description("The TLS version, or null if the connection is not encrypted")] string? Tls,
    [property: Description("The name of the app password, or null if none was used")] string? AppPassword,
    [property: Description("The command that is running, or null")] string? Command = null,
    [property: Description("The session is passed on to the user's old server")] bool Passed = false);

internal sealed record SessionsView(
    [property: Description("The sessions, oldest first; at most 1000 of each node")] IReadOnlyList<SessionView> Items,
    [property: Description("The number of sessions, including those that are not listed")] int Total,
    [property: Description("Running nodes that did not answer. They may have further sessions")]
    IReadOnlyList<string> SilentNodes);

/// <summary>The argument of the question "sessions".</summary>
/// <param name="Id">Selects one session. Null selects all of the account's.</param>
/// <param name="Ends">Whether the selected sessions are ended.</param>
internal sealed record SessionQuestion(long Account, string? Id, bool Ends)
{
    public const string Kind = "sessions";
}

/// <summary>One node's answer. <see cref="SessionView.AppPassword"/> holds the number of the app password.</summary>
internal sealed record NodeSessions(IReadOnlyList<SessionView> Items, int Total);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(SessionsView))]
[JsonSerializable(typeof(SessionQuestion))]
[JsonSerializable(typeof(NodeSessions))]
internal sealed partial class SessionJson : JsonSerializerContext;
