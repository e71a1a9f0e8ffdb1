using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Access;

/// <param name="Hash">The SHA-256 hash of the session's cookie.</param>
/// <param name="Login">Identifies the administrator or the user.</param>
/// <param name="Stamp">The state of the login's credentials when the session began.</param>
/// <param name="ProviderSubject">The person whom the login provider has named, or null after a password.</param>
internal sealed record WebSession(
    byte[] Hash, long Login, long Stamp, bool HasPassedSecondStep, DateTimeOffset Created, DateTimeOffset Seen,
    string? ProviderSubject = null);

/// <summary>Stores what lets any node serve any browser: the console's sessions and its signing key.</summary>
internal sealed class WebSessionStore(ISqlEngine engine, SecretProtector secrets)
{
    /// <summary>A further login ends the oldest session.</summary>
    public const int SessionsPerLoginMax = 20;

    private const string Remove = "DELETE FROM web_session WHERE hash = $1";

    private const string RemoveIdle =
        "DELETE FROM web_session WHERE hash IN (SELECT hash FROM web_session WHERE seen < $1 ORDER BY seen LIMIT 100)";

    private const string RemoveOldest =
        "DELETE FROM web_session WHERE login = $1 AND hash NOT IN "
        + "(SELECT hash FROM web_session WHERE login = $1 ORDER BY created DESC LIMIT $2)";

    public ValueTask<WebSession?> FindAsync(byte[] hash, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT login, stamp, second_step, created, seen, provider_subject, sealed_stamp "
                + "FROM web_session WHERE hash = $1",
                row => new WebSession(
                    hash, row.Number(0), SessionStamps.Read(row, 1, 6, secrets), row.Number(2) != 0, row.Time(3),
                    row.Time(4), row.TextOrNull(5)),
                hash),
            cancellationToken);

    /// <param name="replaced">The hash of the browser's previous session, which ends.</param>
    /// <param name="idleBefore">Some sessions that were last seen before this time are deleted too.</param>
    public Task AddAsync(
        WebSession added, byte[]? replaced, DateTimeOffset idleBefore, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                var stamp = (await CredentialWriter.OpenAsync(session).ConfigureAwait(false)).Stamp(added.Stamp);
                _ = await session.RunAsync(RemoveIdle, idleBefore.ToUnixTimeMilliseconds()).ConfigureAwait(false);
                _ = await session.RunAsync(Remove, replaced ?? added.Hash).ConfigureAwait(false);
                _ = await session.RunAsync(RemoveOldest, added.Login, SessionsPerLoginMax - 1L).ConfigureAwait(false);
                return await session.RunAsync(
                    "INSERT INTO web_session (hash, login, stamp, second_step, created, seen, provider_subject, "
                    + "sealed_stamp) VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
                    added.Hash, added.Login, stamp.Plain, added.HasPassedSecondStep ? 1L : 0L,
                    added.Created.ToUnixTimeMilliseconds(), added.Seen.ToUnixTimeMilliseconds(), added.ProviderSubject,
                    stamp.Sealed).ConfigureAwait(false);
            },
            cancellationToken);

    public Task TouchAsync(byte[] hash, DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "UPDATE web_session SET seen = $1 WHERE hash = $2", now.ToUnixTimeMilliseconds(), hash),
            cancellationToken);

    public static Task RemoveAllAsync(ISqlEngine engine, long login, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            session => session.RunAsync("DELETE FROM web_session WHERE login = $1", login), cancellationToken);

    public Task RemoveAsync(byte[] hash, CancellationToken cancellationToken) =>
        engine.WriteAsync(session => session.RunAsync(Remove, hash), cancellationToken);

    /// <summary>Returns the console's key. If there is none, the first node's proposal becomes the key.</summary>
    public async Task<string> GetKeyAsync(Func<string> propose, CancellationToken cancellationToken)
    {
        var stored = await engine.ReadAsync(FindKeyAsync, cancellationToken).ConfigureAwait(false);
        if (stored is null)
        {
            var proposal = secrets.ProtectText(SecretColumns.ConsoleKey, propose());
            _ = await engine.WriteBookkeepingAsync(
                session => session.RunAsync(
                    "INSERT INTO console_key (id, secret) VALUES (1, $1) ON CONFLICT (id) DO NOTHING", proposal),
                cancellationToken).ConfigureAwait(false);
            stored = await engine.ReadAsync(FindKeyAsync, cancellationToken).ConfigureAwait(false);
        }

        return secrets.UnprotectText(SecretColumns.ConsoleKey, stored);
    }

    private static ValueTask<byte[]?> FindKeyAsync(ISqlSession session) =>
        session.FindAsync("SELECT secret FROM console_key WHERE id = 1", static row => row.Octets(0));
}
