using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Mailboxes.Jmap;

/// <param name="Content">The subscription as JSON. It is sealed in the database.</param>
/// <param name="Pushed">Describes the states that the subscriber was last sent.</param>
internal sealed record PushRow(AccountId Account, long Id, DateTimeOffset Expires, string Content, string Pushed);

/// <summary>Stores JMAP's push subscriptions, and the key that signs their messages.</summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class PushStore(ISqlEngine engine)
{
    public const int PerUserMax = 32;

    private const string One = "WHERE account = $1 AND id = $2";

    /// <summary>Returns the cluster's key. If there is none yet, the first node to store one decides.</summary>
    public async Task<byte[]> GetKeyAsync(Func<byte[]> create)
    {
        var keys = await engine.ReadAsync(ReadKey, CancellationToken.None).ConfigureAwait(false);
        if (keys.IsEmpty)
        {
            await RunAsync(
                "INSERT INTO push_key (id, secret) VALUES ($1, $2) ON CONFLICT DO NOTHING", 1L,
                engine.Secrets.Protect(SecretColumns.PushKey, create())).ConfigureAwait(false);
            keys = await engine.ReadAsync(ReadKey, CancellationToken.None).ConfigureAwait(false);
        }

        return engine.Secrets.Unprotect(SecretColumns.PushKey, keys[0]);

        static ValueTask<ImmutableArray<byte[]>> ReadKey(ISqlSession session) =>
            session.ListAsync("SELECT secret FROM push_key WHERE id = 1", static row => row.Octets(0));
    }

    /// <summary>Lists the users with subscriptions in the order of their ids.</summary>
    public ValueTask<ImmutableArray<AccountId>> ListUsersAsync(
        long after, int count, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT DISTINCT account FROM push_subscription WHERE account > $1 ORDER BY account LIMIT $2",
            static row => new AccountId(row.Number(0)), after, count),
        cancellationToken);

    public ValueTask<ImmutableArray<PushRow>> ListAsync(AccountId user) => engine.ReadByIndexAsync(
        session => session.ListAsync(
            "SELECT id, expires, secret, pushed FROM push_subscription WHERE account = $1 ORDER BY id",
            row => new PushRow(
                user, row.Number(0), DateTimeOffset.FromUnixTimeMilliseconds(row.Number(1)),
                engine.Secrets.UnprotectText(SecretColumns.PushTarget, row.Octets(2)), row.Text(3)),
            user.Value),
        CancellationToken.None);

    /// <summary>Returns false if the user is at the limit.</summary>
    public Task<bool> AddAsync(PushRow row) => ChangeAsync(
        row, "INSERT INTO push_subscription (account, id, expires, secret, pushed) SELECT $1, $2, $3, $4, $5 "
        + "WHERE (SELECT count(*) FROM push_subscription WHERE account = $1) < $6", [.. ValuesOf(row), PerUserMax]);

    /// <summary>Returns false if the row is gone. It sets the pushed states only if there are none yet.</summary>
    public Task<bool> UpdateAsync(PushRow row) => ChangeAsync(
        row, $"UPDATE push_subscription SET expires = $3, secret = $4, pushed = coalesce(nullif(pushed, ''), $5) {One}",
        ValuesOf(row));

    public Task<bool> RemoveAsync(PushRow row) => ChangeAsync(row, $"DELETE FROM push_subscription {One}", []);

    public Task MarkPushedAsync(PushRow row, string states) => engine.WriteBookkeepingAsync(
        session => session.RunAsync(
            $"UPDATE push_subscription SET pushed = $3 {One}", row.Account.Value, row.Id, states),
        CancellationToken.None);

    private object?[] ValuesOf(PushRow row) =>
    [
        row.Expires.ToUnixTimeMilliseconds(), engine.Secrets.ProtectText(SecretColumns.PushTarget, row.Content),
        row.Pushed,
    ];

    private Task<int> RunAsync(string sql, params object?[] values) =>
        engine.WriteAsync(session => session.RunAsync(sql, values), CancellationToken.None);

    /// <summary>Notifies all nodes, because the one that owns the user's mailbox sends the messages.</summary>
    private async Task<bool> ChangeAsync(PushRow row, string sql, object?[] values) => await engine.ChangeAsync(
        new DirectoryScope { Logins = [row.Account.Value] },
        ChangeNotice.Of(row.Account, Topics.Push),
        session => session.ChangeRowAsync(sql, [row.Account.Value, row.Id, .. values]), CancellationToken.None)
        .ConfigureAwait(false) == DirectoryChange.Done;
}
