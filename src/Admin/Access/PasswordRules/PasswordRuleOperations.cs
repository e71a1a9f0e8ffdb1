using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Admin.Access.SealedPasswords;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.PasswordRules;

/// <summary>
/// Manages and applies the password rule. It always binds people in the console. A token only gets a warning until the
/// host sets a rule, so that existing scripts keep working.
/// </summary>
internal sealed class PasswordRuleOperations(PasswordRuleStore store, SealingOperations sealing)
{
    public async Task<Outcome<PasswordRule>> FindAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadMailbox) is { } denied)
        {
            return denied;
        }

        return await store.ReadAsync(cancellationToken);
    }

    /// <param name="minLength">Null removes the host's rule.</param>
    public async Task<Refusal?> SetAsync(Caller caller, int? minLength, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (minLength is < PasswordRule.LowestMinLength or > PasswordRule.HighestMinLength)
        {
            return Refusal.Invalid(
                "The minimum length",
                $"Use a number from {PasswordRule.LowestMinLength} to {PasswordRule.HighestMinLength}.");
        }

        var old = await store.ReadAsync(cancellationToken);
        using var audit = caller.Audit(minLength is null ? "password-rule.remove" : "password-rule.set", null, "host")
            .Set("minLength", old.Enforced ? old.MinLength : null, minLength);
        await store.SetAsync(minLength, cancellationToken);
        return null;
    }

    /// <summary>Refuses a weak password, or warns the caller of it.</summary>
    /// <param name="password">Null if there is none, or only a hash, which cannot be checked.</param>
    public async Task<Refusal?> CheckAsync(
        Caller caller, string login, string? password, CancellationToken cancellationToken)
    {
        if (password is null)
        {
            return null;
        }

        var rule = await RuleForAsync(caller, cancellationToken);
        if (rule.FaultOf(login, password) is not { } fault)
        {
            return null;
        }

        if (rule.Enforced)
        {
            return Refusal.Invalid("The password", fault);
        }

        caller.Warn($"The password is weak. {fault}");
        return null;
    }

    /// <summary>Checks a user's password, which may be given as a hash.</summary>
    public async Task<Refusal?> CheckGivenAsync(
        Caller caller, string login, ForeignPassword? given, CancellationToken cancellationToken)
    {
        await sealing.WarnOfStrongHashesAsync(caller, [(given as ForeignPassword.Hash)?.Value.Text], cancellationToken);
        return await CheckAsync(caller, login, (given as ForeignPassword.Clear)?.Password, cancellationToken);
    }

    /// <summary>Adds a fault for each weak password of an import, or warns the caller of them.</summary>
    public async Task CheckAsync(
        Caller caller, IEnumerable<ImportedUserRow> users, ICollection<ImportNote> faults,
        CancellationToken cancellationToken)
    {
        var rule = await RuleForAsync(caller, cancellationToken);
        var warning = ImportedPasswords.Check(rule, users, faults);
        caller.Warn(warning);
    }

    private async Task<PasswordRule> RuleForAsync(Caller caller, CancellationToken cancellationToken)
    {
        var rule = await store.ReadAsync(cancellationToken);
        return caller.LoginId is null ? rule : rule with { Enforced = true };
    }
}
