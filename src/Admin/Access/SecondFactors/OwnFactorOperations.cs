using System.Collections.Immutable;
using System.Security.Cryptography;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Access.SecondFactors;

/// <summary>
/// Lets a person set up and use their own second factors. It has no routes, because a token is not a person.
/// </summary>
internal sealed class OwnFactorOperations(
    SecondFactorStore store, SecretProtector protector, AdministratorStore administrators, ISqlEngine engine,
    TimeProvider time)
{
    public const int NameLengthMax = 64;

    /// <summary>
    /// Wrong codes in a row that block an app (NIST SP 800-63B §5.2.2, 2017). The limits on failed logins alone allow
    /// thousands of guesses a day, which would find a 6-digit code within weeks.
    /// </summary>
    public const int WrongCodesMax = 100;

    private const int PasskeysMax = 20;

    private static readonly Refusal s_notPerson = Refusal.Forbidden("A token has no second factor.");

    private static readonly Refusal s_wrongCode = Refusal.Invalid(
        "The code", "The code is wrong or has expired. Check that the clock of your device is right.");

    public async Task<Outcome<SecondFactorsView>> FindAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.LoginId is not { } owner)
        {
            return s_notPerson;
        }

        var factors = await store.ListAsync(owner, cancellationToken);
        var isRequired = await IsRequiredAsync(caller, cancellationToken);
        return SecondFactorsView.Of(factors, isRequired);
    }

    /// <summary>Stores the secret if the code shows that the app has it. That code cannot be used again.</summary>
    public async Task<Outcome<NewRecoveryCodes>> AddAuthenticatorAppAsync(
        Caller caller, string secret, string code, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        if (OneTimeCodes.ReadSecret(secret) is not { } key)
        {
            return s_wrongCode;
        }

        if (OneTimeCodes.FindStep(key, code, now) is not { } step)
        {
            return s_wrongCode;
        }

        var row = new FactorRow(SecondFactorsView.Totp, FactorKind.AuthenticatorApp, "Authenticator app", now)
        {
            Secret = protector.Protect(SecretColumns.TotpSecret, key), Counter = step,
        };
        return await AddAsync(
            caller, row, "An authenticator app is already set up. Remove it first.", cancellationToken);
    }

    /// <param name="passkey">A credential whose attestation has been verified.</param>
    public async Task<Outcome<NewRecoveryCodes>> AddPasskeyAsync(
        Caller caller, FactorRow passkey, CancellationToken cancellationToken)
    {
        if (passkey.Name.Length is 0 or > NameLengthMax || passkey.Name.Any(char.IsControl))
        {
            return Refusal.Invalid("The name", $"Use 1 to {NameLengthMax} characters and no control characters.");
        }

        return await AddAsync(
            caller, passkey, $"This passkey is already registered, or you have {PasskeysMax}.", cancellationToken);
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, string id, CancellationToken cancellationToken)
    {
        if (caller.LoginId is not { } owner)
        {
            return s_notPerson;
        }

        var isRequired = await IsRequiredAsync(caller, cancellationToken);
        using var audit = Audit(caller, "second-factor.remove");
        var change = await store.ChangeAsync(owner, WithoutFactor, cancellationToken);
        return Refusal.From(change, "user", caller.Name, "A second factor is required. Add another one first.");

        IEnumerable<FactorRow>? WithoutFactor(ImmutableArray<FactorRow> rows)
        {
            var removed = rows.FirstOrDefault(row => row.Id == id && IsFactor(row));
            var left = rows.RemoveAll(row => ReferenceEquals(row, removed));
            audit.Set("factor", removed?.Name, null);
            var removesLast = removed is not null && !left.Any(IsFactor);
            return isRequired && removesLast ? null : left.AsEnumerable();
        }
    }

    /// <summary>Replaces all recovery codes.</summary>
    public async Task<Outcome<NewRecoveryCodes>> RenewRecoveryCodesAsync(
        Caller caller, CancellationToken cancellationToken)
    {
        if (caller.LoginId is not { } owner)
        {
            return s_notPerson;
        }

        var (codes, added) = MakeRecoveryCodes(owner);
        using var audit = Audit(caller, "second-factor.recovery-codes");
        var change = await store.ChangeAsync(
            owner, rows => rows.Any(IsFactor) ? rows.Where(IsFactor).Concat(added) : null, cancellationToken);
        if (Refusal.From(change, "user", caller.Name, "Set up a second factor first.") is { } refusal)
        {
            return refusal;
        }

        return codes;
    }

    /// <summary>
    /// Accepts a TOTP code or a recovery code, once. The caller applies the limits on failed logins.
    /// </summary>
    public async Task<Refusal?> VerifyCodeAsync(Caller caller, string code, CancellationToken cancellationToken)
    {
        if (caller.LoginId is not { } owner)
        {
            return s_notPerson;
        }

        var factors = await store.ListAsync(owner, cancellationToken);
        if (OneTimeCodes.Normalize(code).Length != OneTimeCodes.TotpDigits)
        {
            return await VerifyRecoveryCodeAsync(caller, owner, factors, code, cancellationToken);
        }

        return await VerifyAppCodeAsync(owner, factors, code, cancellationToken);
    }

    private async Task<Refusal?> VerifyRecoveryCodeAsync(
        Caller caller, long owner, ImmutableArray<FactorRow> factors, string code, CancellationToken cancellationToken)
    {
        var salt = factors.LastOrDefault(static row => !IsFactor(row))?.Handle ?? owner;
        using var audit = Audit(caller, "second-factor.recover");
        var hash = OneTimeCodes.HashRecoveryCode(salt, code);
        if (!await store.TryUseRecoveryCodeAsync(owner, hash, cancellationToken))
        {
            return Refusal.Invalid("The code", "This is neither a 6-digit code nor an unused recovery code.");
        }

        return null;
    }

    private async Task<Refusal?> VerifyAppCodeAsync(
        long owner, ImmutableArray<FactorRow> factors, string code, CancellationToken cancellationToken)
    {
        if (factors.FirstOrDefault(static row => row.Kind == FactorKind.AuthenticatorApp) is not { } app)
        {
            return s_wrongCode;
        }

        if (!await store.TryCountAttemptAsync(owner, app.Id, WrongCodesMax, cancellationToken))
        {
            return Refusal.Invalid(
                "The code",
                "Too many wrong codes were entered. Use a recovery code or a passkey, or ask for a reset. Then change "
                + "your password, because somebody else may know it.");
        }

        if (TryUnprotect(app.Secret) is not { } secret)
        {
            return Refusal.Invalid(
                "The code", "The server has lost the key for your app. Use a recovery code, or ask for a reset.");
        }

        if (OneTimeCodes.FindStep(secret, code, time.GetUtcNow()) is not { } step)
        {
            return s_wrongCode;
        }

        if (!await store.TryTakeStepAsync(owner, app.Id, step, cancellationToken))
        {
            return Refusal.Invalid("The code", "This code was already used. Wait for the next one.");
        }

        return null;
    }

    private static bool IsFactor(FactorRow row) => row.Kind != FactorKind.RecoveryCode;

    private static AuditScope Audit(Caller caller, string action) =>
        new(caller.Actor, action, caller.Tenant, caller.Name, caller.Account);

    private byte[]? TryUnprotect(byte[]? stored)
    {
        try
        {
            return stored is null ? null : protector.Unprotect(SecretColumns.TotpSecret, stored);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }

    private (NewRecoveryCodes Codes, ImmutableArray<FactorRow> Rows) MakeRecoveryCodes(long owner)
    {
        string[] codes =
            [.. Enumerable.Range(0, OneTimeCodes.RecoveryCodeCount)
                .Select(static _ => OneTimeCodes.MakeRecoveryCode())];
        var rows = codes.Select(code => new FactorRow(
            OneTimeCodes.HashRecoveryCode(owner, code), FactorKind.RecoveryCode, "", time.GetUtcNow()));
        return (new(codes), [.. rows]);
    }

    /// <summary>The first factor comes with recovery codes.</summary>
    private async Task<Outcome<NewRecoveryCodes>> AddAsync(
        Caller caller, FactorRow added, string conflict, CancellationToken cancellationToken)
    {
        if (caller.LoginId is not { } owner)
        {
            return s_notPerson;
        }

        var (codes, codeRows) = MakeRecoveryCodes(owner);
        var isFirst = false;
        using var audit = Audit(caller, "second-factor.add").Set("factor", null, added.Name);
        var change = await store.ChangeAsync(owner, WithFactor, cancellationToken);
        if (Refusal.From(change, "user", caller.Name, conflict) is { } refusal)
        {
            return refusal;
        }

        return isFirst ? codes : new NewRecoveryCodes([]);

        IEnumerable<FactorRow>? WithFactor(ImmutableArray<FactorRow> rows)
        {
            isFirst = rows.IsEmpty;
            var exists = rows.Any(row => row.Id == added.Id);
            var isFull = rows.Count(row => row.Kind == added.Kind) >= PasskeysMax;
            if (exists || isFull)
            {
                return null;
            }

            return rows.Append(added).Concat(isFirst ? codeRows : []);
        }
    }

    private async Task<bool> IsRequiredAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Account is { } account)
        {
            var user = await engine.ReadAsync(session => session.FindAccountAsync(account), cancellationToken);
            return user is { TenantRequiresSecondFactor: true };
        }

        var administrator = await administrators.FindAsync(caller.Administrator ?? 0, cancellationToken);
        return administrator is { TenantRequiresSecondFactor: true };
    }
}
