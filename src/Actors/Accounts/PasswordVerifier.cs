using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>The purpose of a password check, which decides the kinds of password that count.</summary>
internal enum PasswordUse
{
    /// <summary>Mail protocols accept the main password only if no second factor is set up or required.</summary>
    Mail,

    /// <summary>The console accepts only the main password, and asks for the second factor itself.</summary>
    Console,

    /// <summary>Any correct password counts, so that the caller can say why it does not work for mail.</summary>
    Explanation,
}

/// <summary>
/// Verifies credentials for the SASL mechanisms. A refusal looks the same and takes as long whether the user is
/// unknown, is suspended, has no password or gave a wrong one. Only the metrics and the caller's log tell these cases
/// apart.
/// </summary>
public sealed class PasswordVerifier : IDisposable
{
    private const int LargeQueueMax = 1024;

    private static readonly SaslAnswer Refused = new SaslAnswer.PasswordRefused();
    private static readonly SaslAnswer Unavailable = new SaslAnswer.Unavailable();

    private readonly AccountDirectory _directory;
    private readonly AccountMetrics _metrics;
    private readonly TimeProvider _time;
    private readonly int _iterations;

    /// <summary>The hashing queue and its worker threads. In this class, to "derive" is to hash a password.</summary>
    private readonly WorkLane _lane;

    /// <summary>Runs memory-hard hashes one at a time, because each may need 256 MiB.</summary>
    private readonly WorkLane _largeLane;

    /// <summary>Passwords that were accepted recently, and need not be hashed again.</summary>
    private readonly PasswordCache _recent;
    private readonly IterationUpgrade _upgrade;
    private readonly DecoyKeys _decoys;
    private readonly RealmMap _realms;

    public PasswordVerifier(
        AccountDirectory directory, AccountOptions options, TimeProvider time, AccountMetrics metrics)
    {
        _directory = directory;
        _metrics = metrics;
        _time = time;
        _lane = new WorkLane("derivation", options.DerivationsMax, options.DerivationQueueMax);
        _largeLane = new WorkLane("large derivation", 1, Math.Min(options.DerivationQueueMax, LargeQueueMax));
        _iterations = options.Iterations;
        _recent = new(options.PasswordCacheEntries, options.PasswordLifetime, time) { IsRenewedByUse = true };
        _upgrade = new(directory, _lane, options.Iterations, time);
        _decoys = new DecoyKeys(options.Iterations, options.DecoySecret);
        _realms = options.Realms;
    }

    /// <summary>Checks passwords by LDAP. It is a function, so that the client is created only if needed.</summary>
    internal Func<IDirectoryLogins>? Directories { get; init; }

    internal Func<IWebmailPasswords>? Webmail { get; init; }

    /// <summary>
    /// Checks a password for PLAIN, LOGIN and USER/PASS. A full hashing queue causes a temporary failure, never a
    /// refusal.
    /// </summary>
    public ValueTask<SaslAnswer> CheckAsync(SaslStep.CheckPassword question, CancellationToken cancellationToken) =>
        CheckAsync(question, PasswordUse.Mail, cancellationToken);

    internal async ValueTask<SaslAnswer> CheckAsync(
        SaslStep.CheckPassword question, PasswordUse use, CancellationToken cancellationToken)
    {
        try
        {
            var account = RequireCheckable(await FindAsync(question.User, cancellationToken));
            if (Webmail is not null && use != PasswordUse.Console && WebmailPassword.HasForm(question.Password))
            {
                return await CheckWebmailAsync(account, question, cancellationToken);
            }

            var mayLogIn = account is { Suspended: false, HasPassword: true } && ActsAsSelf(question, account);
            if (mayLogIn
                && _recent.Contains(account!, question.Password, out var cachedAppPassword)
                && Allows(account!, cachedAppPassword, use))
            {
                _metrics.PasswordAccepted(cached: true);
                account = await RaiseIterationsAsync(account!, question.Password, cancellationToken);
                return Accepted(account, cachedAppPassword);
            }

            // The password is hashed even if the user may not log in, so that every refusal takes as long.
            var derived = await DeriveAsync(account, question, cancellationToken);
            if (derived is null)
            {
                _metrics.PasswordUnavailable();
                return Unavailable;
            }

            // App passwords were tried first, so they work while the LDAP server is down and are never sent to it.
            if (mayLogIn && !derived.Matches && MayAskLdap(account!, use))
            {
                return await AskLdapAsync(account!, question.Password, cancellationToken);
            }

            if (!mayLogIn || !derived.Matches || !Allows(account!, derived.AppPassword, use))
            {
                _metrics.PasswordRefused();
                return Refused;
            }

            if (derived.Completed is { } completed)
            {
                // The stored credentials are an imported hash or in an older form, and are replaced now.
                await _directory.CompleteKeysAsync(account!, completed, cancellationToken);
                account = account! with { Keys = completed };
            }

            _recent.Add(account!, question.Password, derived.AppPassword);
            _metrics.PasswordAccepted(cached: false);
            account = await RaiseIterationsAsync(account!, question.Password, cancellationToken);
            return Accepted(account, derived.AppPassword);
        }
        catch (StoreUnavailableException)
        {
            _metrics.PasswordUnavailable();
            return Unavailable;
        }
    }

    /// <summary>
    /// Returns the credentials for SCRAM. For a user who may not log in, it returns the real or decoy credentials
    /// without an identity.
    /// </summary>
    public async ValueTask<SaslAnswer> FindKeysAsync(SaslStep.FindKeys question, CancellationToken cancellationToken)
    {
        try
        {
            var account = RequireCheckable(await FindAsync(question.User, cancellationToken));
            var keys = ScramKeysOf(account, await _directory.CanonicalLoginAsync(question.User, cancellationToken));
            var identity = MayUseScram(account) ? Identity(account!) : null;
            return new SaslAnswer.Keys(keys, identity) { AppPasswords = account?.AppPasswords ?? [] };
        }
        catch (StoreUnavailableException)
        {
            _metrics.PasswordUnavailable();
            return Unavailable;
        }
    }

    /// <summary>
    /// Finds the account of a user whom NTLM or GSSAPI has already authenticated. No local password is needed, but a
    /// suspended user is refused, and so is one who must use app passwords.
    /// </summary>
    public async ValueTask<SaslAnswer> FindAccountAsync(
        SaslStep.FindAccount question, CancellationToken cancellationToken)
    {
        try
        {
            var account = await _directory.FindLoginAsync(question.Address, NameUse.Login, cancellationToken);
            if (account is not { Suspended: false, NeedsAppPassword: false, HasNoLogin: false })
            {
                return new SaslAnswer.Account(null);
            }

            return new SaslAnswer.Account(Identity(account) with { Password = null });
        }
        catch (StoreUnavailableException)
        {
            return Unavailable;
        }
    }

    /// <summary>
    /// Explains to the operator why a login under this name failed. The explanation is never sent to the client.
    /// </summary>
    public async ValueTask<string> ExplainAsync(string user, CancellationToken cancellationToken)
    {
        try
        {
            return await FindAsync(user, cancellationToken) switch
            {
                null => "no such user",
                { Suspended: true } => "the user or the tenant is suspended",
                { PasswordProblem: { } problem } => problem,
                { IsContained: true } => "the account is contained as stolen",
                { HasNoLogin: true } => "a shared mailbox or a room, whose account is disabled in the directory",
                { RequiresProvider: true } => "not an app password or a token, and the tenant requires single sign-on",
                { MustChangePassword: true } => "the user must first choose a new password in the console",
                { NeedsAppPassword: true } => "not an app password, which the second factor makes necessary",
                { HasPassword: false } => "the user has no password",
                { DirectoryKey: not null } => "refused by the tenant's directory, or SCRAM, which it cannot check",
                _ => "wrong password",
            };
        }
        catch (StoreUnavailableException)
        {
            return "wrong name or password";
        }
    }

    public void Dispose()
    {
        _lane.Dispose();
        _largeLane.Dispose();
    }

    /// <summary>
    /// Finds the user with exactly this name or, failing that, the user that the name maps to through its realm. The
    /// password is still checked afterwards.
    /// </summary>
    internal async ValueTask<AccountRecord?> FindAsync(string user, CancellationToken cancellationToken)
    {
        var account = await _directory.FindLoginAsync(user, NameUse.Login, cancellationToken);
        if (account is null && _realms.AddressOf(user) is { } address)
        {
            account = await _directory.FindLoginAsync(address, NameUse.Login, cancellationToken);
        }

        return account;
    }

    /// <summary>
    /// Chooses the hashing queue by the name's domain alone, so that the wait does not reveal whether the user exists.
    /// </summary>
    internal async ValueTask<TenantId> TenantOfAsync(string user, CancellationToken cancellationToken)
    {
        var address = _realms.AddressOf(user) ?? user;
        if (!AddressName.TryParse(address, out var name))
        {
            return default;
        }

        return await _directory.FindTenantAsync(name.Domain, cancellationToken) ?? default;
    }

    /// <summary>
    /// Throws if the stored password cannot be checked, which makes the login fail temporarily. A refusal would make
    /// clients forget their saved password.
    /// </summary>
    private static AccountRecord? RequireCheckable(AccountRecord? account)
    {
        if (account?.PasswordProblem is { } problem)
        {
            throw new StoreUnavailableException(problem);
        }

        return account;
    }

    /// <summary>Hashes the password again if the account's credentials have too few iterations.</summary>
    private async ValueTask<AccountRecord> RaiseIterationsAsync(
        AccountRecord account, string password, CancellationToken stop)
    {
        if (_upgrade.IsDue(account))
        {
            account = await _upgrade.RunAsync(account, password, stop);
            _recent.Add(account, password, appPassword: null);
        }

        return account;
    }

    private async ValueTask<SaslAnswer> AskLdapAsync(
        AccountRecord account, string password, CancellationToken cancellationToken)
    {
        // The result stays null if the LDAP server cannot be asked.
        bool? isAccepted = null;
        if (Directories is not null)
        {
            isAccepted = await Directories().CheckAsync(account, password, cancellationToken);
        }

        switch (isAccepted)
        {
            case true:
                _metrics.PasswordAccepted(cached: false);
                return Accepted(account, appPassword: null);
            case false:
                _metrics.PasswordRefused();
                return Refused;
            default:
                _metrics.PasswordUnavailable();
                return Unavailable;
        }
    }

    /// <summary>A webmail session has no use for POP3 or JMAP, whose push subscriptions would outlast it.</summary>
    private async ValueTask<SaslAnswer> CheckWebmailAsync(
        AccountRecord? account, SaslStep.CheckPassword question, CancellationToken cancellationToken)
    {
        // The store is also asked for an unknown user, so that the refusal takes as long.
        var isValid = await Webmail!().CheckAsync(account?.Id ?? default, question.Password, cancellationToken);
        if (!isValid || account is null || !ActsAsSelf(question, account))
        {
            _metrics.PasswordRefused();
            return Refused;
        }

        _metrics.PasswordAccepted(cached: false);
        return new SaslAnswer.PasswordAccepted(Identity(account) with
        {
            IsWebmail = true,
            VoidBefore = account.VoidBefore?.ToUnixTimeMilliseconds() ?? 0,
            SwitchedOff = account.SwitchedOff | UserSwitches.Pop3 | UserSwitches.Jmap,
        });
    }

    /// <summary>Returns whether the account may log in here with this kind of password.</summary>
    /// <param name="appPassword">The number of the app password, or null for the main password.</param>
    private static bool Allows(AccountRecord account, int? appPassword, PasswordUse use)
    {
        var isMainPassword = appPassword is null;
        return use switch
        {
            PasswordUse.Console => isMainPassword && !account.RequiresProvider,
            PasswordUse.Mail => !isMainPassword || !account.NeedsAppPassword,
            _ => true,
        };
    }

    private static bool MayAskLdap(AccountRecord account, PasswordUse use) =>
        account is { DirectoryKey: not null, RequiresProvider: false } && Allows(account, appPassword: null, use);

    private static bool MayUseScram(AccountRecord? account)
    {
        if (account is not { Suspended: false, HasPassword: true })
        {
            return false;
        }

        // An LDAP directory cannot check SCRAM, so its users need an app password.
        var hasOnlyDirectoryPassword = account is { DirectoryKey: not null, AppPasswords: [] };
        return !hasOnlyDirectoryPassword;
    }

    /// <summary>Returns the main password's credentials, or decoys with their salt if it may not be used.</summary>
    private ScramKeys ScramKeysOf(AccountRecord? account, string user)
    {
        if (account is { NeedsAppPassword: true, Keys: { } own })
        {
            return _decoys.For(user) with { Salt = own.Salt, Iterations = own.Iterations };
        }

        return OwnKeys(account, user);
    }

    private static SaslAnswer.PasswordAccepted Accepted(AccountRecord account, int? appPassword) =>
        new(Identity(account) with { AppPassword = appPassword });

    internal static SaslIdentity Identity(AccountRecord account) =>
        new(account.Id, account.Tenant, account.Address)
        {
            TenantName = account.TenantName,
            Password = account.PasswordStamp,
            SwitchedOff = account.SwitchedOff,
            IsClosed = account.IsClosed,
            IsLocked = account.IsLocked,
        };

    /// <summary>
    /// Checks that the authorization identity is empty or the user's own. Acting as another user (RFC 4616 §2) is not
    /// allowed.
    /// </summary>
    private static bool ActsAsSelf(SaslStep.CheckPassword question, AccountRecord account)
    {
        var wanted = question.AuthorizationIdentity;
        return wanted.Length == 0
            || wanted.Equals(question.User, StringComparison.OrdinalIgnoreCase)
            || DomainName.FoldAddress(wanted) == DomainName.FoldAddress(account.Address);
    }

    /// <summary>
    /// Returns the account's credentials, or decoys that match no password. If the account has only app passwords, the
    /// decoys use their salt.
    /// </summary>
    private ScramKeys OwnKeys(AccountRecord? account, string user)
    {
        if (account?.Keys is { } keys)
        {
            return keys;
        }

        var decoy = _decoys.For(user);
        if (account is { AppPasswords: [var appPassword, ..] })
        {
            return decoy with { Salt = appPassword.Keys.Salt, Iterations = appPassword.Keys.Iterations };
        }

        return decoy;
    }

    /// <summary>Hashes the password on a worker thread, and compares it with the account's credentials.</summary>
    /// <returns>Null if the hashing queue is full.</returns>
    private async ValueTask<Derived?> DeriveAsync(
        AccountRecord? account, SaslStep.CheckPassword question, CancellationToken cancellationToken)
    {
        var since = _time.GetTimestamp();
        ForeignHash? importedHash = null;
        if (account?.ForeignHash is { } text && ForeignPassword.Parse(text, out _) is ForeignPassword.Hash parsed)
        {
            importedHash = parsed.Value;
        }

        var own = OwnKeys(account, question.User);
        var lane = importedHash is { NeedsMuchMemory: true } ? _largeLane : _lane;
        var tenant = await TenantOfAsync(question.User, cancellationToken);
        var answer = lane.TryRun(tenant, () => Derive(account, own, importedHash, question.Password));
        if (answer is null)
        {
            return null;
        }

        var derived = await answer.WaitAsync(cancellationToken);
        _metrics.Derived(_time.GetElapsedTime(since));
        return derived;
    }

    private Derived Derive(AccountRecord? account, ScramKeys own, ForeignHash? importedHash, string password)
    {
        var appPasswords = account?.AppPasswords ?? [];

        // An account without any SCRAM credentials is checked only against its imported hash.
        if (importedHash is null || !appPasswords.IsEmpty)
        {
            // Index 0 is the main password, and the app passwords follow.
            var index = ScramSha256.IndexOfMatch([own, .. appPasswords.Select(each => each.Keys)], password);
            if (index == 0)
            {
                return new Derived(Matches: true, AppPassword: null, ScramSha256.Complete(own, password));
            }

            if (index > 0)
            {
                return new Derived(Matches: true, appPasswords[index - 1].Number, Completed: null);
            }
        }

        if (importedHash is null || !importedHash.Matches(password))
        {
            return new Derived(Matches: false, AppPassword: null, Completed: null);
        }

        // If no SCRAM credentials can be derived from the password, the imported hash is kept.
        var canDerive = PasswordText.TryPrepare(password, out _);
        var replacement = canDerive ? PasswordHasher.HashFor(account, password, _iterations) : null;
        return new Derived(Matches: true, AppPassword: null, replacement);
    }

    /// <param name="AppPassword">The number of the app password that matched, or null for the main password.</param>
    /// <param name="Completed">Upgraded credentials to store in place of the current ones.</param>
    private sealed record Derived(bool Matches, int? AppPassword, ScramKeys? Completed);
}
