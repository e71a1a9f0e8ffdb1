using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Access;

/// <summary>Stores the host's password rule. It is read only when a password is set, so it needs no cache.</summary>
internal sealed class PasswordRuleStore(ISqlEngine engine)
{
    public async Task<PasswordRule> ReadAsync(CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            static session => session.NumberAsync("SELECT min_length FROM password_rule WHERE id = 1"),
            cancellationToken).ConfigureAwait(false) is { } length
            ? new((int)length, Enforced: true) : PasswordRule.Default;

    /// <param name="minLength">Null removes the rule.</param>
    public Task SetAsync(long? minLength, CancellationToken cancellationToken) => engine.WriteAsync(
        session => minLength is null ? session.RunAsync("DELETE FROM password_rule WHERE id = 1") : session.RunAsync(
            "INSERT INTO password_rule (id, min_length) VALUES (1, $1) "
            + "ON CONFLICT (id) DO UPDATE SET min_length = excluded.min_length",
            minLength.Value),
        cancellationToken);
}
