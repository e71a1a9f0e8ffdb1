using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.PasswordRules;

/// <summary>The part of the password rule that is public, because invited people need it before a login.</summary>
internal sealed class PasswordHint(PasswordRuleStore store)
{
    public async Task<int> MinLengthAsync(CancellationToken cancellationToken) =>
        (await store.ReadAsync(cancellationToken)).MinLength;
}
