using System.Net;
using MailCluster.Actors;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Sasl;
using MailCluster.Intake.JunkControl;
using MailCluster.Intake.SingleSignOn;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Answers the requests of SASL mechanisms, using the account directory and the GSS security contexts.
/// </summary>
internal sealed class Logins(
    PasswordVerifier verifier, AppPasswordUses uses, SecurityContexts contexts, EdgeMetrics metrics,
    LoginRecorder recent, MailboxProtocols protocols, Delegations delegations, AuditLog audit,
    Func<TokenLogins> tokens, AccountDirectory directory, TimeProvider time, ILogger<Logins> log)
{
    /// <param name="slot">Where the connection keeps its security context between the steps of an exchange.</param>
    public async ValueTask<SaslAnswer> AskAsync(string protocol, SaslStep.Question question, ContextSlot slot)
    {
        using var wait = CommandWaits.Begin(WaitKind.Password);
        SaslAnswer answer;
        try
        {
            answer = question switch
            {
                SaslStep.CheckPassword check => await verifier.CheckAsync(check, CancellationToken.None)
                    .ConfigureAwait(false),
                SaslStep.FindKeys find => await verifier.FindKeysAsync(find, CancellationToken.None)
                    .ConfigureAwait(false),
                SaslStep.FindAccount find => await verifier.FindAccountAsync(find, CancellationToken.None)
                    .ConfigureAwait(false),
                SaslStep.CheckToken check => await tokens().CheckAsync(check).ConfigureAwait(false),
                _ => await contexts.AskAsync(protocol, question, slot).ConfigureAwait(false),
            };
        }
        catch (Exception e) when (e is StoreUnavailableException or AskFailedException)
        {
            EdgeLog.LoginUnavailable(log, e);
            answer = new SaslAnswer.Unavailable();
        }

        LogLogin(protocol, question, answer);
        return answer;
    }

    public LoginRecorder Recent => recent;

    public MailboxProtocols Protocols => protocols;

    /// <inheritdoc cref="PasswordVerifier.ExplainAsync"/>
    public ValueTask<string> ExplainAsync(string user) => verifier.ExplainAsync(user, CancellationToken.None);

    /// <inheritdoc cref="AccountDirectory.LimitKeyOfAsync"/>
    public ValueTask<LogonName> LimitKeyOfAsync(string user) => directory.LimitKeyOfAsync(user);

    /// <summary>Returns whether the host refuses this address of the user, who is cached after the login.</summary>
    public async ValueTask<bool> IsRefusedAsync(SaslIdentity user, IPAddress client)
    {
        try
        {
            var account = await directory.FindLoginAsync(user.Address, CancellationToken.None).ConfigureAwait(false);
            return account?.Throttle?.Refuses(client, time.GetUtcNow()) == true;
        }
        catch (StoreUnavailableException)
        {
            // The session is checked again before its first command.
            return false;
        }
    }

    /// <summary>Decides whether a person may open the mailbox that the login names.</summary>
    public async ValueTask<DelegationVerdict> OpenOtherAsync(SaslIdentity person, LoginName name, string protocol)
    {
        try
        {
            if (name.IsContradictory)
            {
                return new("the user name and the authorization identity name different mailboxes");
            }

            var used = ProtocolSwitch.Of(protocol);
            return await delegations.OpenAsync(person, name.Mailbox!, used).ConfigureAwait(false);
        }
        catch (StoreUnavailableException e)
        {
            EdgeLog.LoginUnavailable(log, e);
            return new(e.Message) { IsTemporary = true };
        }
    }

    /// <summary>Records a master login. If this returns false, the login must fail.</summary>
    public async ValueTask<bool> TryAuditMasterAsync(SaslIdentity person, string protocol, IPAddress source)
    {
        var mailbox = person.Delegation!;
        try
        {
            using var entry = new AuditScope(
                new(person.Address, AuditActor.UserRole, EdgeText.Of(source)), "user.master-login", person.Tenant,
                mailbox.Address, mailbox.Account);
            await audit.RecordAsync(entry.Set("protocol", null, protocol), CancellationToken.None)
                .ConfigureAwait(false);
            return true;
        }
        catch (StoreUnavailableException e)
        {
            EdgeLog.LoginUnavailable(log, e);
            return false;
        }
    }

    /// <summary>Counts a POP3 PASS or IMAP LOGIN command. They have no SASL exchange to count them.</summary>
    public void CountPass(string protocol, string command, SaslAnswer answer)
    {
        if (answer is SaslAnswer.PasswordAccepted accepted)
        {
            uses.Note(accepted.Identity);
        }

        metrics.LoggedIn(protocol, command, answer switch
        {
            SaslAnswer.PasswordAccepted => "accepted",
            SaslAnswer.PasswordRefused or SaslAnswer.Unavailable { Obstacle: LoginObstacle.SwitchedOff } => "refused",
            _ => "unavailable",
        });
    }

    private void LogLogin(string protocol, SaslStep.Question question, SaslAnswer answer)
    {
        if (!log.IsEnabled(LogLevel.Debug))
        {
            return;
        }

        switch (question, answer)
        {
            case (SaslStep.CheckPassword check, SaslAnswer.PasswordRefused):
                SaslLog.UserRefused(log, protocol, check.User);
                break;
            case (SaslStep.FindKeys find, SaslAnswer.Keys { Identity: null }):
                SaslLog.UserRefused(log, protocol, find.User);
                break;
            case (SaslStep.FindAccount find, SaslAnswer.Account { Identity: null }):
                SaslLog.UserRefused(log, protocol, find.Address);
                break;
        }
    }
}
