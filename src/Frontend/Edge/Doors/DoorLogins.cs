using MailCluster.Actors.Accounts;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Doors;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Sasl;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Frontend.Edge.Doors;

/// <summary>The result of a login that belongs to an old server.</summary>
/// <param name="Detail">Explains a failure to the operator.</param>
internal sealed record DoorAnswer(SaslAnswer Answer, string? Detail = null)
{
    /// <summary>Null unless a session can be passed on. The caller must dispose of it.</summary>
    public Passage? Passage { get; init; }

    /// <summary>The temporary failure follows from a rule, and is no fault of a server.</summary>
    public bool IsExcused { get; init; }

    /// <summary>The temporary failure counts as a wrong password, because one of two servers has refused it.</summary>
    public bool IsGuess { get; init; }

    public static DoorAnswer Unavailable(string detail, bool isExcused = true) =>
        new(new SaslAnswer.Unavailable(), detail) { IsExcused = isExcused };
}

/// <summary>Lets the old server check the credentials of a user who still works there (decision 111).</summary>
internal sealed class DoorLogins(
    DoorRoutes routes, DoorLoad load, DoorClient client, DoorUse use, DoorLoginStore store, DoorPasswords passwords,
    PasswordVerifier verifier, DoorMetrics metrics, TrialRestore trial, TimeProvider time)
{
    private const string Smtp = "smtp";

    /// <summary>Most last passes are shorter, and clients give up on a login after 30 to 60 seconds.</summary>
    private static readonly TimeSpan HoldMax = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan HoldStep = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns null if the login is checked here.</summary>
    /// <param name="describe">Adds the client's addresses to the credentials.</param>
    /// <param name="gone">Ends the wait for a held user when the client has disconnected.</param>
    public async ValueTask<DoorAnswer?> AskAsync(
        string protocol, SaslStep.Question question, Func<SaslStep.CheckPassword, DoorLogin> describe,
        CancellationToken gone)
    {
        using var wait = CommandWaits.Begin(WaitKind.Password);
        try
        {
            if (question is not (SaslStep.CheckPassword or SaslStep.FindKeys) || LoginName.In(question) is not { } name)
            {
                return null;
            }

            if (question is SaslStep.CheckPassword check && name.Mailbox is null)
            {
                return await AskAsync(protocol, check, describe(check), gone).ConfigureAwait(false);
            }

            // The password here may be out of date, and must not decide that the client's is wrong.
            var isPassed = protocol != Smtp && await routes.FindAsync(name.Person).ConfigureAwait(false) is not null;
            return isPassed ? DoorAnswer.Unavailable("only a password for the own mailbox can be passed on") : null;
        }
        catch (Exception e) when (e is StoreUnavailableException or OperationCanceledException)
        {
            return DoorAnswer.Unavailable(e.Message, isExcused: gone.IsCancellationRequested);
        }
    }

    private static bool MayAskNow(MoveState state, string protocol) =>
        MailboxRules.Allows(MailboxAction.PassLogin, state)
        || (protocol == Smtp && !MailboxRules.Allows(MailboxAction.Open, state));

    private static SaslIdentity IdentityOf(DoorRoute route, DoorStranger? stranger)
    {
        if (route.Account is { } account)
        {
            return PasswordVerifier.Identity(account) with { IsClosed = false, Password = null };
        }

        return new(route.Id, route.Domain.Tenant, $"{route.Name.LocalPart}@{route.Domain.Name}")
        {
            TenantName = stranger!.TenantName,
            SwitchedOff = stranger.SwitchedOff,
            IsLocked = route.Domain.TenantLock != HostLock.None,
        };
    }

    private async ValueTask<DoorAnswer?> AskAsync(
        string protocol, SaslStep.CheckPassword question, DoorLogin login, CancellationToken gone)
    {
        var route = await routes.FindAsync(question.User).ConfigureAwait(false);
        if (route is null || await IsCheckedHereAsync(protocol, route, question).ConfigureAwait(false))
        {
            return null;
        }

        if (trial.IsOn && protocol != Smtp)
        {
            return DoorAnswer.Unavailable("a trial restore does not open the mailboxes of the old server");
        }

        var since = time.GetTimestamp();
        while (route is not null)
        {
            if (route.Account is null)
            {
                return await PassAsync(protocol, route, login).ConfigureAwait(false);
            }

            if (MayAskNow(route.Account.Move, protocol)
                && await PassAsync(protocol, route, login).ConfigureAwait(false) is { } answer)
            {
                return answer;
            }

            if (time.GetElapsedTime(since) >= HoldMax)
            {
                metrics.LoggedIn(protocol, DoorMetrics.Held);
                return DoorAnswer.Unavailable("the user is held for the last pass of a move");
            }

            // Like a tarpit, the wait is intended, so it does not make the command slow.
            using (CommandWaits.Begin(WaitKind.Client))
            {
                await Task.Delay(HoldStep, time, gone).ConfigureAwait(false);
            }

            route = await routes.FindAsync(question.User).ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>Our own app passwords and webmail passwords are never sent to the old server.</summary>
    private async ValueTask<bool> IsCheckedHereAsync(string protocol, DoorRoute route, SaslStep.CheckPassword question)
    {
        if (WebmailPassword.HasForm(question.Password) || PasswordText.HasControl(question.User + question.Password))
        {
            return true;
        }

        if (route.Account is not { } account)
        {
            // Mail can be sent only by a user, whose limits count it.
            return protocol == Smtp;
        }

        if (account.AppPasswords.IsEmpty)
        {
            return false;
        }

        var answer = await verifier.CheckAsync(question, CancellationToken.None).ConfigureAwait(false);
        if (answer is SaslAnswer.Unavailable)
        {
            throw new StoreUnavailableException("The user's app passwords cannot be checked now.");
        }

        return answer is SaslAnswer.PasswordAccepted { Identity.AppPassword: not null };
    }

    /// <summary>Returns null if the store shows that the login must not be passed on now.</summary>
    private async Task<DoorAnswer?> PassAsync(string protocol, DoorRoute route, DoorLogin login)
    {
        if (route.Door.ServerFor(protocol) is not { } server)
        {
            return DoorAnswer.Unavailable("the door has no server for this protocol");
        }

        var answer = await PassAsync(protocol, route, server, login).ConfigureAwait(false);
        if (protocol == Smtp && answer is { Answer: SaslAnswer.PasswordRefused } && route.Door.Pop3 is { } pop3)
        {
            // The old server may allow this user only POP3.
            var second = await PassAsync(protocol, route, pop3, login).ConfigureAwait(false);
            return second?.Answer switch
            {
                SaslAnswer.PasswordAccepted => second,
                SaslAnswer.Unavailable => second with { Detail = answer.Detail, IsGuess = true },
                _ => answer,
            };
        }

        return answer;
    }

    private async Task<DoorAnswer?> PassAsync(string protocol, DoorRoute route, DoorServer server, DoorLogin login)
    {
        var slot = load.TryTake(route.Door, server, route.Id, login);
        if (slot is null)
        {
            metrics.LoggedIn(protocol, DoorMetrics.Busy);
            return DoorAnswer.Unavailable($"too many connections to {server}", isExcused: false);
        }

        Passage? passage = null;
        DoorAnswer? answer = null;
        try
        {
            // The slot is counted before this read. So either a hold finds the slot, or the read finds the hold.
            var (mayPass, user, stranger) = await ConfirmAsync(protocol, route, login.User).ConfigureAwait(false);
            if (!mayPass)
            {
                return null;
            }

            // A refusal comes late, and must count even if a guesser has disconnected after some silence.
            var (result, connection) = await client.RunAsync(
                route.Door, server, login, use.Mark, CancellationToken.None).ConfigureAwait(false);
            passage = connection is null ? null : new(connection, result, slot);
            slot.EndLogin();
            load.Note(server, result);
            metrics.LoggedIn(protocol, DoorMetrics.NameOf(result.Verdict));
            if (passage is null)
            {
                return FailureOf(server, result);
            }

            if (route.Account is { } account)
            {
                await passwords.NoteAsync(
                    route.Domain, account, login.Password, user!.Password, route.Door.KeepsPasswords)
                    .ConfigureAwait(false);
            }

            var accepted = new SaslAnswer.PasswordAccepted(IdentityOf(route, stranger) with { PassedTo = server });
            answer = new(accepted) { Passage = protocol == Smtp ? null : passage };
            return answer;
        }
        finally
        {
            if (answer?.Passage is null)
            {
                passage?.Dispose();
                slot.Dispose();
            }
        }
    }

    private static DoorAnswer FailureOf(DoorServer server, DoorResult result) => result.Verdict == DoorVerdict.Refused
        ? new(new SaslAnswer.PasswordRefused(), "refused by the old server")
        : DoorAnswer.Unavailable($"{server}: {result.Detail}", isExcused: false);

    private async ValueTask<(bool MayPass, DoorUser? User, DoorStranger? Stranger)> ConfirmAsync(
        string protocol, DoorRoute route, string name)
    {
        if (route.Account is { } account)
        {
            var user = await store.FindAsync(account.Id, CancellationToken.None).ConfigureAwait(false);
            return (MayAskNow(user.Move, protocol), user, null);
        }

        // The old server may still know a user who was renamed or removed here.
        var stranger = await store.FindAsync(route.Domain, route.Name.LocalPart, name, CancellationToken.None)
            .ConfigureAwait(false);
        return (stranger is { IsKnown: false }, null, stranger);
    }
}
