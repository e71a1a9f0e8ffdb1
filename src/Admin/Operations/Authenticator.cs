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

    /// <summary>Whether a session may go on.</summary>
    /// <param name="subject">The person whom the provider named when the session began. Null after a password.</param>
    public bool Admits(string? subject) => subject is null ? !RequiresProvider : subject == ProviderSubject;
}

/// <summary>Checks the passwords of console logins. The caller applies the limits on failed logins.</summary>
internal sealed class Authenticator(
    AdministratorStore administrators, AdministratorPasswords passwords, PasswordVerifier verifier, ISqlEngine engine)
{
    /// <summary>The refusal for a wrong password, an unknown name and a suspended user alike.</summary>
    public static readonly Refusal Wrong =
        new(RefusalKind.Forbidden, "Login failed", "The name or the password is wrong.");

    private static readonly Refusal s_unavailable =
        new(RefusalKind.Unavailable, "The password cannot be checked now", "Try again in a moment.");

    /// <summary>
    /// Tries the administrator of this name first, and then the mailbox user. App passwords are not accepted.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<Outcome<Login>> VerifyAsync(string name, string password, CancellationToken cancellationToken)
    {
        name = name.Trim();
        if (name.Length is 0 or > 320 || PasswordText.HasControl(name)
            || password.Length is 0 or > PasswordText.LengthMax)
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
            var administrator = await administrators.FindAsync(name, cancellationToken);
            if (administrator?.PasswordProblem is { } problem)
            {
                return s_unavailable with { Detail = problem };
            }

            var stored = Of(administrator) is null ? null : administrator!.Keys;
            if (stored is not null
                && await passwords.CheckAsync(queue, stored, password, cancellationToken) is { } keys)
            {
                return Of(await RaiseAsync(administrator!, keys, cancellationToken))!;
            }

            // Every failure includes one check at an administrator's cost. A user's success needs none.
            var user = await VerifyUserAsync(name, password, cancellationToken);
            if (user.IsRefused && stored is null)
            {
                _ = await passwords.CheckAsync(queue, null, password, cancellationToken);
            }

            return user;
        }
        finally
        {
            passwords.Leave(queue);
        }
    }

    private async Task<AdministratorRow> RaiseAsync(AdministratorRow row, ScramKeys keys, CancellationToken stop)
    {
        try
        {
            using var bookkeeping = new Bookkeeping();
            return keys.Iterations > row.Keys.Iterations && await administrators.RaiseAsync(row, keys, stop)
                ? row with { Keys = keys } : row;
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
        return await verifier.CheckAsync(
            new SaslStep.CheckPassword("", name, password), isConsole: true, cancellationToken) switch
        {
            SaslAnswer.PasswordAccepted accepted
                when await FindAsync(accepted.Identity.Account.Value, cancellationToken) is { } user => user,
            SaslAnswer.Unavailable => s_unavailable,
            _ => Wrong,
        };
    }

    /// <summary>Reads the current state. Returns null if the person is removed, suspended or has no login.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<Login?> FindAsync(long id, CancellationToken cancellationToken) => id < 0
        ? Of(await administrators.FindAsync(-id, cancellationToken))
        : Of(await engine.ReadAsync(session => session.FindAccountAsync(new AccountId(id)), cancellationToken));

    private static Login? Of(AdministratorRow? row) => row is not { CanLogIn: true } ? null : new(
        -row.Id, Stamp(SessionStamps.Of(row.Keys), row.PasswordProblem),
        new Caller((Role)row.Role, row.Tenant, row.Name)
        {
            Administrator = row.Id, Maker = row.Name, User = row.User, IsLockedByHost = row.IsTenantLocked,
        },
        Step(row.HasSecondFactor, row.TenantRequiresSecondFactor))
    {
        ProviderSubject = row.ProviderSubject,
        PermanentId = row.PermanentId,
        VoidBefore = row.VoidBefore,
    };

    private static Login? Of(AccountRecord? user) => user is not { Suspended: false, HasNoLogin: false } ? null : new(
        user.Id.Value,
        Stamp(SessionStamps.Of(user), user.PasswordProblem),
        new Caller(Role.User, user.Tenant, user.Address) { Account = user.Id, IsLockedByHost = user.IsLocked },
        Step(user.HasSecondFactor, user.TenantRequiresSecondFactor), user.MustChangePassword)
    {
        ProviderSubject = user.ProviderSubject,
        PermanentId = user.PermanentId,
        Languages = (user.Language, user.BrowserLanguage, user.TenantLanguage),
        VoidBefore = user.VoidBefore,
        RequiresProvider = user.RequiresProvider,
    };

    /// <summary>A node without the master key must not end sessions that other nodes can serve.</summary>
    private static long Stamp(long stamp, string? problem) =>
        problem == SecretProtector.NoKey ? throw new StoreUnavailableException(problem) : stamp;

    private static SecondStep Step(bool hasFactor, bool isRequired) =>
        hasFactor ? SecondStep.Verify : isRequired ? SecondStep.Enrol : SecondStep.None;
}
