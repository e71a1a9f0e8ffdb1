using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Access;

/// <summary>The numbers are stored.</summary>
internal enum FactorKind
{
    AuthenticatorApp = 1,
    Passkey = 2,
    RecoveryCode = 3,
}

/// <param name="Id">A passkey's credential id, or the hash of a recovery code.</param>
internal sealed record FactorRow(string Id, FactorKind Kind, string Name, DateTimeOffset Created)
{
    /// <summary>The TOTP secret as <see cref="Secrets.SecretProtector"/> returned it.</summary>
    public byte[]? Secret { get; init; }

    public byte[]? PublicKey { get; init; }

    /// <summary>The user handle of a passkey, or the salt of a recovery code. Null stands for the owner.</summary>
    public long? Handle { get; init; }

    public bool IsBackupEligible { get; init; }

    /// <summary>The last accepted TOTP time step, or the passkey's signature counter.</summary>
    public long Counter { get; init; }

    public DateTimeOffset? LastUsed { get; init; }
}

/// <summary>Stores second factors. An owner is the id of an account, or the negated id of an administrator.</summary>
internal sealed class SecondFactorStore(ISqlEngine engine, TimeProvider time)
{
    private const string List =
        "SELECT id, kind, name, created, secret, public_key, flags, counter, last_used, handle FROM second_factor "
        + "WHERE owner = $1 ORDER BY kind, created, id";

    private const string Insert =
        "INSERT INTO second_factor (owner, id, kind, name, created, secret, public_key, flags, counter, handle) "
        + "VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)";

    public ValueTask<ImmutableArray<FactorRow>> ListAsync(long owner, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.ListAsync(List, Read, owner), cancellationToken);

    /// <summary>
    /// Replaces the owner's factors in one transaction, and tells all nodes if the owner has a mailbox.
    /// </summary>
    /// <param name="change">Returns the wanted rows for the current ones, or null to change nothing.</param>
    /// <returns>Conflict if <paramref name="change"/> returned null.</returns>
    public async Task<DirectoryChange> ChangeAsync(
        long owner, Func<ImmutableArray<FactorRow>, IEnumerable<FactorRow>?> change,
        CancellationToken cancellationToken) =>
        (await engine.ChangeAsync<(DirectoryChange Change, AccountRecord? User)>(
        DirectoryScope.OfLogin(owner),
        async session =>
        {
            var account = owner > 0 ? await session.FindAccountAsync(new AccountId(owner)).ConfigureAwait(false) : null;
            if (account is null && await session.NumberAsync("SELECT id FROM administrator WHERE id = $1", -owner)
                .ConfigureAwait(false) is null)
            {
                return (DirectoryChange.NotFound, null);
            }

            var old = await session.ListAsync(List, Read, owner).ConfigureAwait(false);
            if (change(old)?.ToArray() is not { } wanted)
            {
                return (DirectoryChange.Conflict, null);
            }

            await WriteAsync(session, owner, old, wanted).ConfigureAwait(false);
            return (DirectoryChange.Done, account);
        },
        static done => ChangeNotice.Of(done.User, Topics.Private),
        cancellationToken).ConfigureAwait(false)).Change;

    /// <summary>
    /// Counts a TOTP code before it is checked, so that parallel requests cannot exceed the limit. Returns false if
    /// that many were tried since the owner last used any factor.
    /// </summary>
    public async Task<bool> TryCountAttemptAsync(
        long owner, string id, long attemptsMax, CancellationToken cancellationToken) =>
        await engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "UPDATE second_factor SET attempts = attempts + 1 WHERE owner = $1 AND id = $2 AND attempts < $3",
                owner, id, attemptsMax),
            cancellationToken).ConfigureAwait(false) > 0;

    /// <summary>Returns false if this or a later time step was accepted before, on any node (RFC 6238 §5.2).</summary>
    public Task<bool> TryTakeStepAsync(long owner, string id, long step, CancellationToken cancellationToken) =>
        TryUseAsync(
            owner,
            "UPDATE second_factor SET counter = $3, last_used = $4 WHERE owner = $1 AND id = $2 AND counter < $3",
            [id, step, time.GetUtcNow().ToUnixTimeMilliseconds()], cancellationToken);

    /// <summary>
    /// Returns false if the passkey was used since the challenge was made. That prevents a replay even if the
    /// authenticator has no signature counter.
    /// </summary>
    public Task<bool> TryUsePasskeyAsync(
        long owner, string id, long counter, DateTimeOffset challenged, CancellationToken cancellationToken) =>
        TryUseAsync(
            owner,
            "UPDATE second_factor SET counter = $3, last_used = $5 WHERE owner = $1 AND id = $2 "
            + "AND coalesce(last_used, 0) < $4",
            [
                id, counter, challenged.ToUnixTimeMilliseconds(),
                Math.Max(time.GetUtcNow().ToUnixTimeMilliseconds(), challenged.ToUnixTimeMilliseconds()),
            ],
            cancellationToken);

    public Task<bool> TryUseRecoveryCodeAsync(long owner, string hash, CancellationToken cancellationToken) =>
        TryUseAsync(
            owner, "DELETE FROM second_factor WHERE owner = $1 AND id = $2 AND kind = $3",
            [hash, (long)FactorKind.RecoveryCode], cancellationToken);

    /// <returns>NotFound if the tenant is gone, or if it tries to change what the host has imposed.</returns>
    public Task<DirectoryChange> RequireAsync(
        TenantId tenant, bool isRequired, bool byHost, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.Of(tenant), ChangeNotice.Of(tenant),
        session => session.ChangeRowAsync(
            "UPDATE tenant SET requires_second_factor = $2 WHERE id = $1 AND requires_second_factor <= $3",
            tenant.Value, !isRequired ? 0L : byHost ? 2L : 1L, byHost ? 2L : 1L),
        cancellationToken);

    private static async ValueTask WriteAsync(
        ISqlSession session, long owner, ImmutableArray<FactorRow> old, FactorRow[] wanted)
    {
        // Recovery codes alone are no second factor.
        var hasFactor = wanted.Any(static row => row.Kind != FactorKind.RecoveryCode);
        foreach (var row in old.Except(hasFactor ? wanted : []))
        {
            _ = await session.RunAsync("DELETE FROM second_factor WHERE owner = $1 AND id = $2", owner, row.Id)
                .ConfigureAwait(false);
        }

        // An empty list is a reset. A lost device may still be logged in.
        if (wanted.Length == 0 && !old.IsEmpty)
        {
            _ = await session.RunAsync("DELETE FROM web_session WHERE login = $1", owner).ConfigureAwait(false);
        }

        foreach (var row in hasFactor ? wanted.Except(old) : [])
        {
            _ = await session.RunAsync(
                Insert, owner, row.Id, (long)row.Kind, row.Name, row.Created.ToUnixTimeMilliseconds(), row.Secret,
                row.PublicKey, row.IsBackupEligible ? 1L : 0L, row.Counter, row.Handle).ConfigureAwait(false);
        }

        _ = await session.RunAsync(
            "UPDATE account SET has_second_factor = $2, credential_version = credential_version + 1 "
            + "WHERE id = $1 AND has_second_factor <> $2",
            owner, hasFactor ? 1L : 0L).ConfigureAwait(false);
    }

    private static FactorRow Read(ISqlRow row) => new(row.Text(0), (FactorKind)row.Number(1), row.Text(2), row.Time(3))
    {
        Secret = row.IsNull(4) ? null : row.Octets(4),
        PublicKey = row.IsNull(5) ? null : row.Octets(5),
        IsBackupEligible = row.Number(6) != 0,
        Counter = row.Number(7),
        LastUsed = row.IsNull(8) ? null : row.Time(8),
        Handle = row.NumberOrNull(9),
    };

    /// <summary>Runs a statement that uses a factor up. If it changes a row, the attempts start again at 0.</summary>
    private Task<bool> TryUseAsync(long owner, string use, object[] values, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                if (await session.RunAsync(use, [owner, .. values]).ConfigureAwait(false) == 0)
                {
                    return false;
                }

                _ = await session.RunAsync(
                    "UPDATE second_factor SET attempts = 0 WHERE owner = $1 AND attempts > 0", owner)
                    .ConfigureAwait(false);
                return true;
            },
            cancellationToken);
}
