using MailCluster.Actors.Accounts;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Operations;

/// <summary>
/// Checks administrators' passwords. Every failed console login costs such a check, so they have threads of their own,
/// on a quarter of the cores, and no mail login waits behind them.
/// </summary>
internal sealed class AdministratorPasswords(AccountOptions options) : IDisposable
{
    /// <summary>A tenant may take as many slots as it leaves free. Further logins fail temporarily.</summary>
    public const int SlotsMax = 128;

    private readonly WorkLane _lane = new("console login", Math.Max(1, options.DerivationsMax / 4), SlotsMax);
    private readonly Lock _gate = new();
    private readonly List<TenantId> _slots = [];

    /// <summary>Returns the iterations that a mismatch must still spend, so that all take equally long.</summary>
    public static int PaddingFor(ScramKeys? keys, int iterations) => Math.Max(0, iterations - (keys?.Iterations ?? 0));

    /// <summary>Reserves room for one <see cref="CheckAsync"/>. Call <see cref="Leave"/> after a success.</summary>
    public bool TryEnter(TenantId tenant)
    {
        lock (_gate)
        {
            var taken = _slots.Count(tenant.Equals);
            var free = SlotsMax - _slots.Count;
            if (taken >= free)
            {
                return false;
            }

            _slots.Add(tenant);
            return true;
        }
    }

    public void Leave(TenantId tenant)
    {
        lock (_gate)
        {
            _ = _slots.Remove(tenant);
        }
    }

    /// <param name="keys">Null if no administrator can log in under the name.</param>
    /// <returns>Null if the password is wrong. Otherwise its keys, with at least the configured count.</returns>
    public Task<ScramKeys?> CheckAsync(TenantId tenant, ScramKeys? keys, string password, CancellationToken stop) =>
        _lane.TryRun(tenant, () => Check(keys, password, stop))
        ?? throw new OperationCanceledException("The node is stopping.");

    public void Dispose() => _lane.Dispose();

    private ScramKeys? Check(ScramKeys? keys, string password, CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        var padding = PaddingFor(keys, options.AdministratorIterations);
        if (keys is not null && ScramSha256.Matches(keys, password))
        {
            if (padding == 0)
            {
                return keys;
            }

            return ScramSha256.Derive(password, keys.Salt.AsSpan(), options.AdministratorIterations);
        }

        if (padding > 0)
        {
            var decoy = new ScramKeys([.. new byte[PasswordHasher.SaltOctets]], padding, [], []);
            _ = ScramSha256.Matches(decoy, password);
        }

        return null;
    }
}
