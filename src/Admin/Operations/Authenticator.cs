using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Operations;

/// <summary>The step that a console login needs after the password.</summary>
internal enum SecondStep
{
    None,

    /// <summary>A code, a passkey or a recovery code.</summary>
    Verify,

    /// <summary>The tenant requires a second factor, and none is set up yet.</summary>
    Enrol,
}

/// <summary>An administrator or a mailbox user who can log in to the console.</summary>
/// <param name="Id">The id of the account, or the negated id of the administrator. It is never reused.</param>
/// <param name="Stamp">Changes with the password. A web session that has another stamp must end.</param>
internal sealed record Login(long Id, long Stamp, Caller Caller, SecondStep Step, bool MustChangePassword = false)
{
    /// <inheritdoc cref="AccountRecord.ProviderSubject"/>
    public string? ProviderSubject { get; init; }

    /// <inheritdoc cref="AccountRecord.PermanentId"/>
    public long PermanentId { get; init; }

    /// <summary>The tags of the languages of a mailbox user, the last browser and the tenant.</summary>
    public (string? Own, string? Browser, string? Tenant) Languages { get; init; }

    /// <inheritdoc cref="AccountRecord.VoidBefore"/>
    public DateTimeOffset? VoidBefore { get; init; }

    /// <summary>This is never true for an administrator, who must be able to repair the provider's settings.</summary>
    public bool RequiresProvider { get; init; }

    /// <summary>Whether the session has passed every step of the login, and no lock confines it.</summary>
    public bool IsComplete(WebSession session) =>
        (Step == SecondStep.None || session.HasPassedSecondStep) && !MustChangePassword && !Caller.IsLockedByHost;

    /// <summary>Whether a session may go on.</summary>
    /// <param name="subject">The person whom the provider named when the session began. Null after a password.</param>
    public bool Admits(string? subject) => subject is null ? !RequiresProvider : subject == ProviderSubject;
}

/// <summary>Checks the passwords of console logins. The caller applies the limits on failed logins.</summary>
internal sealed class Authenticator(
    AdministratorStore administrators, AdministratorPasswords passwords, PasswordVerifier verifier, ISqlEngine engine)
{
    /// <summary>No address is longer (RFC 5321 §4.5.3.1).</summary>
    private const int NameLengthMax = 320;

    /// <summary>The refusal for a wrong password, an unknown name and a suspended user alike.</summary>
    public static readonly Refusal Wrong =
        new(RefusalKind.Forbidden, "Login failed", "The name or the password is wrong.");

    private static readonly Refusal s_unavailable =
        new(RefusalKind.Unavailable, "The password cannot be checked now", "Try again in a moment.");

    /// <summary>
    /// Tries the administrator of this name first, and then the mailbox user. App passwords are not accepted.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public Task<Outcome<Login>> VerifyAsync(string name, string password, CancellationToken cancellationToken) =>
        VerifyAsync(name, password, needsMailbox: false, cancellationToken);

    /// <param name="needsMailbox">Skips the administrator, who may have the user's name and password.</param>
    public async Task<Outcome<Login>> VerifyAsync(
        string name, string password, bool needsMailbox, CancellationToken cancellationToken)
    {
        name = name.Trim();
        var isNameValid = name.Length is > 0 and <= NameLengthMax && !PasswordText.HasControl(name);
        if (!isNameValid || password.Length is 0 or > PasswordText.LengthMax)
        {
            return Wrong;
        }

        // The slot comes first. If a full queue stopped only wrong passwords, guesses would not count as failures.
        var queue = await verifier.TenantOfAsync(name, cancellationToken);
        if (!passwords.TryEnter(queue))
        {
            return s_unavailable;
        }

        try
        {
            return await VerifyInSlotAsync(queue, name, password, needsMailbox, cancellationToken);
        }
        finally
        {
            passwords.Leave(queue);
        }
    }

    private async Task<Outcome<Login>> VerifyInSlotAsync(
        TenantId queue, string name, string password, bool needsMailbox, CancellationToken cancellationToken)
    {
        AdministratorRow? administrator = null;
        if (!needsMailbox)
        {
            administrator = await administrators.FindAsync(name, cancellationToken);
        }

        if (administrator?.PasswordProblem is { } problem)
        {
            return s_unavailable with { Detail = problem };
        }

        var stored = Of(administrator) is null ? null : administrator!.Keys;
        if (stored is not null)
        {
            var keys = await passwords.CheckAsync(queue, stored, password, cancellationToken);
            if (keys is not null)
            {
                var raised = await RaiseAsync(administrator!, keys, cancellationToken);
                return Of(raised)!;
            }
        }

        // Every failure includes one check at an administrator's cost. A user's success needs none.
        var user = await VerifyUserAsync(name, password, cancellationToken);
        if (user.IsRefused && stored is null)
        {
            _ = await passwords.CheckAsync(queue, null, password, cancellationToken);
        }

        return user;
    }

    private async Task<AdministratorRow> RaiseAsync(AdministratorRow row, ScramKeys keys, CancellationToken stop)
    {
        if (keys.Iterations <= row.Keys.Iterations)
        {
            return row;
        }

        try
        {
            using var bookkeeping = new Bookkeeping();
            var isRaised = await administrators.RaiseAsync(row, keys, stop);
            return isRaised ? row with { Keys = keys } : row;
        }
        catch (StoreUnavailableException)
        {
            // The next login tries again.
            return row;
        }
    }

    private async Task<Outcome<Login>> VerifyUserAsync(
        string name, string password, CancellationToken cancellationToken)
    {
        var step = new SaslStep.CheckPassword("", name, password);
        var answer = await verifier.CheckAsync(step, PasswordUse.Console, cancellationToken);
        if (answer is SaslAnswer.Unavailable)
        {
            return s_unavailable;
        }

        if (answer is not SaslAnswer.PasswordAccepted accepted)
        {
            return Wrong;
        }

        var user = await FindAsync(accepted.Identity.Account.Value, cancellationToken);
        return user is null ? Wrong : user;
    }

    /// <summary>Reads the current state. Returns null if the person is removed, suspended or has no login.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<Login?> FindAsync(long id, CancellationToken cancellationToken)
    {
        var isAdministrator = id < 0;
        if (isAdministrator)
        {
            return Of(await administrators.FindAsync(-id, cancellationToken));
        }

        return Of(await engine.ReadAsync(session => session.FindAccountAsync(new AccountId(id)), cancellationToken));
    }

    private static Login? Of(AdministratorRow? row)
    {
        if (row is not { CanLogIn: true })
        {
            return null;
        }

        var stamp = Stamp(SessionStamps.Of(row.Keys), row.PasswordProblem);
        var caller = new Caller((Role)row.Role, row.Tenant, row.Name)
        {
            Administrator = row.Id,
            Maker = row.Name,
            User = row.User,
            IsLockedByHost = row.IsTenantLocked,
        };
        var step = Step(row.HasSecondFactor, row.TenantRequiresSecondFactor);
        return new Login(-row.Id, stamp, caller, step)
        {
            ProviderSubject = row.ProviderSubject,
            PermanentId = row.PermanentId,
            VoidBefore = row.VoidBefore,
        };
    }

    private static Login? Of(AccountRecord? user)
    {
        if (user is null || user.Suspended || user.HasNoLogin)
        {
            return null;
        }

        var stamp = Stamp(SessionStamps.Of(user), user.PasswordProblem);
        var caller = new Caller(Role.User, user.Tenant, user.Address)
        {
            Account = user.Id,
            IsLockedByHost = user.IsLocked,
        };
        var step = Step(user.HasSecondFactor, user.TenantRequiresSecondFactor);
        return new Login(user.Id.Value, stamp, caller, step, user.MustChangePassword)
        {
            ProviderSubject = user.ProviderSubject,
            PermanentId = user.PermanentId,
            Languages = (user.Language, user.BrowserLanguage, user.TenantLanguage),
            VoidBefore = user.VoidBefore,
            RequiresProvider = user.RequiresProvider,
        };
    }

    /// <summary>A node without the master key must not end sessions that other nodes can serve.</summary>
    private static long Stamp(long stamp, string? problem) =>
        problem == SecretProtector.NoKey ? throw new StoreUnavailableException(problem) : stamp;

    private static SecondStep Step(bool hasFactor, bool isRequired)
    {
        if (hasFactor)
        {
            return SecondStep.Verify;
        }

        return isRequired ? SecondStep.Enrol : SecondStep.None;
    }
}
