using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Admin.Operations;
using MailCluster.Storage.SealedPasswords;
using MailCluster.Storage.Secrets;

namespace MailCluster.Admin.Access.SealedPasswords;

/// <summary>Turns the sealing of stored passwords on and off. A job then converts the existing ones.</summary>
internal sealed class SealingOperations(PasswordSealing sealing, SecretProtector secrets)
{
    public async Task<Outcome<SealingView>> FindAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var progress = await sealing.ReadAsync(cancellationToken);
        var state = progress.State switch
        {
            SealState.Sealing => SealingView.Sealing,
            SealState.Sealed => SealingView.Sealed,
            SealState.Unsealing => SealingView.Unsealing,
            _ => SealingView.Unsealed,
        };
        return new SealingView(state, progress.Done, progress.Total, secrets.Key?.Id);
    }

    public async Task<Refusal?> SetAsync(Caller caller, bool seals, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (!seals)
        {
            var progress = await sealing.ReadAsync(cancellationToken);
            if (progress.State == SealState.Unsealed)
            {
                return null;
            }
        }

        using var audit = caller.Audit(seals ? "passwords.seal" : "passwords.unseal", null, "host");
        if (await sealing.BeginAsync(seals, cancellationToken) is { } obstacle)
        {
            return Refusal.Conflict($"The passwords cannot be {(seals ? "sealed" : "unsealed")} yet", obstacle);
        }

        if (seals)
        {
            caller.Warn(PasswordSealing.KeyLoss);
            if (sealing.IsCluster)
            {
                caller.Warn("PostgreSQL's files and WAL archive keep old rows for a while. See docs/hardening.md.");
            }
        }

        return null;
    }

    /// <summary>Warns if a first login would replace one of the hashes by credentials that are weaker.</summary>
    public async Task WarnOfStrongHashesAsync(
        Caller caller, IEnumerable<string?> hashes, CancellationToken cancellationToken)
    {
        var strong = hashes.OfType<string>().Select(static hash => ForeignPassword.Parse(hash, out _))
            .OfType<ForeignPassword.Hash>().FirstOrDefault(static hash => hash.Value.IsSlow);
        if (strong is null)
        {
            return;
        }

        var progress = await sealing.ReadAsync(cancellationToken);
        if (progress.State is SealState.Unsealed or SealState.Unsealing)
        {
            caller.Warn(
                $"The first login replaces each {strong.Value.Scheme} hash by SCRAM credentials, which can be faster "
                + "to guess from a stolen backup. Passwords are not sealed here. The host's administrator should run "
                + "\"mailcluster passwords seal\".");
        }
    }
}
