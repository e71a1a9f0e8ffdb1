using System.Collections.Immutable;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Imap;

/// <summary>
/// Runs LOGIN or AUTHENTICATE up to the authenticated state (RFC 9051 §6.2). After a failure, the client can start
/// over.
/// </summary>
internal sealed class ImapLogin
{
    /// <summary>
    /// The special-use folders that are created for a user who has only ever had INBOX (RFC 6154 §2).
    /// </summary>
    private static readonly ImmutableArray<NewFolder> FirstFolders =
        [.. SpecialUses.All.Select(static use => new NewFolder(use[1..], use))];

    private ISaslExchange? _exchange;

    /// <summary>The number of failed logins in this session.</summary>
    public int Failures { get; private set; }

    public void Begin(ImapSession session, ISaslExchange exchange, ReadOnlyMemory<byte>? initialResponse)
    {
        _exchange = exchange;
        Take(session, exchange.Begin(initialResponse));
    }

    /// <summary>Checks the password of LOGIN, which needs no SASL exchange.</summary>
    public void AskPassword(ImapSession session, string user, string password) =>
        Ask(session, new SaslStep.CheckPassword(string.Empty, user, password));

    /// <summary>
    /// Handles a SASL response, or "*" to cancel (RFC 9051 §6.2.2). Trailing spaces are ignored, as in SMTP.
    /// </summary>
    public void Respond(ImapSession session, ReadOnlySpan<byte> line)
    {
        line = line.TrimEnd(" \t"u8);
        session.Enter(ImapStates.NotAuthenticated);
        if (line.SequenceEqual("*"u8))
        {
            _exchange = null;
            session.Bad("Authentication cancelled");
        }
        else if (!SaslBase64.TryDecode(line, out var response))
        {
            _exchange = null;
            session.Bad("The response is not valid base64");
        }
        else
        {
            Take(session, _exchange!.Respond(response));
        }
    }

    /// <summary>Aborts the SASL exchange, if one is in progress.</summary>
    public void Cancel(ImapSession session)
    {
        _exchange = null;
        if (session.State == ImapStates.Sasl)
        {
            session.Enter(ImapStates.NotAuthenticated);
        }
    }

    private void Ask(ImapSession session, SaslStep.Question question) =>
        session.Ask(new ImapEffect.Authenticate(question), answer => OnAnswer(session, question, answer));

    /// <summary>Continues with the result of a credential check. LOGIN has no SASL exchange to pass it to.</summary>
    private void OnAnswer(ImapSession session, SaslStep.Question question, SaslAnswer answer)
    {
        var next = _exchange?.Answer(answer) ?? PasswordCheck.Conclude((SaslStep.CheckPassword)question, answer);
        Take(session, next);
    }

    private void Take(ImapSession session, SaslStep step)
    {
        switch (step)
        {
            case SaslStep.Challenge challenge:
                session.Enter(ImapStates.Sasl);
                session.Output.Say($"+ {Convert.ToBase64String(challenge.Octets.Span)}\r\n");
                break;
            case SaslStep.Question question:
                Ask(session, question);
                break;
            case SaslStep.Succeeded when session.IsDraining:
                session.End(
                    ConnectionEndReason.Draining, "[UNAVAILABLE] The server is going down; try again in a moment");
                break;
            case SaslStep.Succeeded succeeded:
                _exchange = null;
                session.ProvenIdentity = succeeded.Identity;
                Open(session, succeeded.Identity);
                break;
            case SaslStep.Failed failed:
                _exchange = null;
                Fail(session, failed);
                break;
        }
    }

    private static void Fail(ImapSession session, SaslStep.Failed failed)
    {
        switch (failed.Why)
        {
            case SaslFailure.Temporary when failed.Obstacle == LoginObstacle.Locked:
                // Clients must show an alert (RFC 9051 §7.1), but often hide the text of a temporary failure.
                session.Output.Say($"* OK [ALERT] {LoginObstacles.LockedText}\r\n");
                session.No("UNAVAILABLE", LoginObstacles.LockedText);
                break;
            case SaslFailure.Temporary when failed.Obstacle == LoginObstacle.ClientRefused:
                session.No("UNAVAILABLE", LoginObstacles.ClientRefusedText);
                break;
            case SaslFailure.Temporary when failed.Obstacle == LoginObstacle.SwitchedOff:
                session.No("CONTACTADMIN", LoginObstacles.SwitchedOffText);
                break;
            case SaslFailure.BadCredentials:
                Refuse(session);
                break;
            case SaslFailure.Malformed:
                session.Bad("Malformed response");
                break;
            default:
                session.No("UNAVAILABLE", "Authentication is temporarily unavailable");
                break;
        }
    }

    private static void Open(ImapSession session, SaslIdentity identity) =>
        session.Ask(new ImapEffect.OpenMailbox(identity.Account), opening =>
        {
            if (opening.IsInUse)
            {
                session.No("LIMIT", "Too many connections for this user");
                return;
            }

            session.LoggedIn(identity);
            if (opening.Passed is { } passed)
            {
                ReplyPassed(session, passed);
                return;
            }

            session.Ask(
                new ImapEffect.ListFolders(),
                then: folders => Complete(session, folders),
                otherwise: () => ReplyLoggedIn(session));
        });

    /// <summary>
    /// Creates a new user's folders and completes the login. If creation fails, the next login retries it.
    /// </summary>
    private static void Complete(ImapSession session, MailboxFolders folders)
    {
        if (!folders.IsNew)
        {
            ReplyLoggedIn(session);
            return;
        }

        var subscribe = new MailboxChange.Subscribe(
            [FolderName.Inbox, .. FirstFolders.Select(static folder => folder.Name)], IsSubscribed: true);
        var create = new MailboxChange.CreateFolders(FirstFolders) { Subscriptions = subscribe.Names };
        session.Ask(new ImapEffect.Change(create), OnCreated, otherwise: Reply);

        void OnCreated(MailboxChanged created)
        {
            if (created.HasSubscribed)
            {
                Reply();
            }
            else
            {
                session.Ask(new ImapEffect.Change(subscribe), then: _ => Reply(), otherwise: Reply);
            }
        }

        void Reply() => ReplyLoggedIn(session);
    }

    private static void ReplyLoggedIn(ImapSession session) =>
        session.OkAtOnce("Logged in", $"CAPABILITY {ImapCapabilities.Of(session)}");

    private static void ReplyPassed(ImapSession session, DoorResult passed)
    {
        foreach (var alert in passed.Alerts)
        {
            session.Output.Say($"* OK [ALERT] {alert}\r\n");
        }

        session.OkAtOnce("Logged in", $"CAPABILITY {string.Join(' ', passed.Capabilities)}");
    }

    private static void Refuse(ImapSession session)
    {
        session.Login.Failures++;
        session.No("AUTHENTICATIONFAILED", "Authentication failed");
        if (session.Options.MaxLogonFailures > 0 && session.Login.Failures > session.Options.MaxLogonFailures)
        {
            session.End(ConnectionEndReason.LogonFailures, "Too many failed logins");
        }
    }
}
