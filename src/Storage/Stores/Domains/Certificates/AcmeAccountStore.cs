namespace MailCluster.Storage.Stores.Domains.Certificates;

/// <summary>The CA and the rate at which it accepts orders.</summary>
internal sealed record AcmeAuthority(string Directory, int OrdersMax, TimeSpan Window);

/// <summary>Says when the CA may be contacted. All nodes share it.</summary>
/// <param name="PausedUntil">The end of our backoff after a failure.</param>
/// <param name="HeldUntil">The end of the CA's Retry-After.</param>
/// <param name="Limited">The subject of the last order that hit a rate limit of unknown scope.</param>
internal sealed record AcmePause(
    DateTimeOffset PausedUntil, DateTimeOffset HeldUntil, int Failures, string Problem, string Limited)
{
    public static AcmePause None { get; } = new(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch, 0, "", "");

    public DateTimeOffset Until => PausedUntil > HeldUntil ? PausedUntil : HeldUntil;
}

/// <param name="Key">The private key, as the secret protector returned it. Null before it is created.</param>
/// <param name="Url">Empty before the account is registered.</param>
/// <param name="NextOrder">The earliest time for the next order, according to the pace.</param>
internal sealed record AcmeAccount(byte[]? Key, string Url, string Contact, AcmePause Pause, DateTimeOffset NextOrder);

/// <summary>Stores the account at a CA, and paces the orders of all nodes.</summary>
internal sealed class AcmeAccountStore(ISqlEngine engine, AcmeAuthority authority)
{
    private const string Select =
        "SELECT private_key, url, contact, paused_until, held_until, failures, problem, limited FROM acme_account "
        + "WHERE directory = $1";

    private static readonly AcmeAccount Absent = new(null, "", "", AcmePause.None, DateTimeOffset.UnixEpoch);

    public ValueTask<AcmeAccount> FindAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindAsync(session, Select), cancellationToken);

    /// <summary>
    /// Call when a node starts. It ends our backoff, because the operator may have corrected a setting. If the settings
    /// differ from the last ones, all certificates are checked again.
    /// </summary>
    public Task OpenAsync(string settings, DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                _ = await session.RunAsync(
                    "INSERT INTO acme_account (directory) VALUES ($1) ON CONFLICT (directory) "
                    + "DO UPDATE SET paused_until = 0", authority.Directory).ConfigureAwait(false);
                return await session.RunAsync(
                    "UPDATE acme_account SET settings = $1 WHERE settings <> $1", settings).ConfigureAwait(false) == 0
                    ? 0
                    : await session.RunAsync(
                        "UPDATE certificate SET due = $1 WHERE claim = 0 AND due > $1", now.ToUnixTimeMilliseconds())
                        .ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Saves the key unless another node was first, and returns the account.</summary>
    public Task<AcmeAccount> OfferKeyAsync(byte[] key, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                _ = await session.RunAsync(
                    "INSERT INTO acme_account (directory, private_key) VALUES ($1, $2) ON CONFLICT (directory) "
                    + "DO UPDATE SET private_key = excluded.private_key, url = '' WHERE acme_account.private_key IS NULL",
                    authority.Directory, key).ConfigureAwait(false);
                return await FindAsync(session, Select).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Forgets a closed account, unless another step has replaced its key already.</summary>
    public Task<int> DiscardAsync(byte[] key, CancellationToken cancellationToken) => engine.WriteBookkeepingAsync(
        session => session.RunAsync(
            "UPDATE acme_account SET private_key = NULL, url = '' WHERE directory = $1 AND private_key = $2",
            authority.Directory, key),
        cancellationToken);

    /// <param name="url">Empty to register again.</param>
    public Task SaveRegistrationAsync(string url, string contact, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "UPDATE acme_account SET url = $2, contact = $3 WHERE directory = $1", authority.Directory, url,
                contact),
            cancellationToken);

    /// <returns>The pause before and after the change.</returns>
    public Task<(AcmePause Old, AcmePause New)> ChangePauseAsync(
        Func<AcmePause, AcmePause> change, CancellationToken cancellationToken) => engine.WriteBookkeepingAsync(
            async session =>
            {
                var old = (await FindAsync(session, Select + " FOR UPDATE").ConfigureAwait(false)).Pause;
                var pause = change(old);
                _ = await session.RunAsync(
                    "UPDATE acme_account SET paused_until = $2, held_until = $3, failures = $4, problem = $5, "
                    + "limited = $6 WHERE directory = $1", authority.Directory,
                    pause.PausedUntil.ToUnixTimeMilliseconds(), pause.HeldUntil.ToUnixTimeMilliseconds(),
                    (long)pause.Failures, pause.Problem, pause.Limited).ConfigureAwait(false);
                return (old, pause);
            },
            cancellationToken);

    /// <summary>Counts one order, unless the window is full or the CA must not be contacted.</summary>
    /// <param name="isPaced">If false, the order is counted even if the window is full.</param>
    public Task<bool> TryReserveOrderAsync(DateTimeOffset now, bool isPaced, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                var account = await FindAsync(session, Select + " FOR UPDATE").ConfigureAwait(false);
                if ((isPaced && account.NextOrder > now) || account.Pause.Until > now)
                {
                    return false;
                }

                _ = await session.RunAsync(
                    "DELETE FROM acme_order WHERE directory = $1 AND placed <= $2", authority.Directory,
                    (now - authority.Window).ToUnixTimeMilliseconds()).ConfigureAwait(false);
                return await session.RunAsync(
                    "INSERT INTO acme_order (directory, placed) VALUES ($1, $2)", authority.Directory,
                    now.ToUnixTimeMilliseconds()).ConfigureAwait(false) > 0;
            },
            cancellationToken);

    private async ValueTask<AcmeAccount> FindAsync(ISqlSession session, string sql)
    {
        var account = await session.FindAsync(
            sql,
            static row => new AcmeAccount(
                row.IsNull(0) ? null : row.Octets(0), row.Text(1), row.Text(2),
                new(row.Time(3), row.Time(4), (int)row.Number(5), row.Text(6), row.Text(7)), DateTimeOffset.UnixEpoch),
            authority.Directory).ConfigureAwait(false) ?? Absent;
        return await session.NumberAsync(
            "SELECT placed FROM acme_order WHERE directory = $1 ORDER BY placed DESC LIMIT 1 OFFSET $2",
            authority.Directory, authority.OrdersMax - 1L).ConfigureAwait(false) is { } oldest
            ? account with { NextOrder = DateTimeOffset.FromUnixTimeMilliseconds(oldest) + authority.Window }
            : account;
    }
}
