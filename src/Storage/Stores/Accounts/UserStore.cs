using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>Stores the names of users, and passwords that may have to be changed at the next login.</summary>
internal sealed class UserStore(ISqlEngine engine)
{
    private const string SetKeys =
        "UPDATE account SET salt = $1, iterations = $2, stored_key = $3, server_key = $4, foreign_hash = NULL, "
        + "must_change_password = $5, credential_version = credential_version + 1 "
        + "WHERE id = $6 AND tenant = $7 AND credential_version = $8";

    /// <returns>False if the user's tenant or credentials have changed since the user was read.</returns>
    public static async ValueTask<bool> TrySetKeysAsync(
        ISqlSession session, AccountRecord user, ScramKeys keys, bool mustChange)
    {
        var credentials = await CredentialWriter.OpenAsync(session).ConfigureAwait(false);
        return await session.RunAsync(SetKeys, Values(credentials, user, keys, mustChange)).ConfigureAwait(false) > 0;
    }

    /// <param name="written">Is called before the commit, for each user whose password was set.</param>
    public Task SetKeysAsync(
        (AccountRecord User, ScramKeys Keys)[] passwords, bool mustChange, Action<AccountRecord> written,
        CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(passwords.Select(static one => one.User)),
            ChangeNotice.OfEach(passwords, static one => ChangeNotice.Of(one.User, Topics.Private)),
            async session =>
            {
                var credentials = await CredentialWriter.OpenAsync(session).ConfigureAwait(false);
                var changed = await session.RunEachAsync(
                    SetKeys, passwords.Select(one => Values(credentials, one.User, one.Keys, mustChange)))
                    .ConfigureAwait(false);
                foreach (var (user, _) in passwords.Where((_, index) => changed[index] > 0))
                {
                    written(user);
                }

                return DirectoryChange.Done;
            },
            cancellationToken);

    public Task<DirectoryChange> SetNameAsync(AccountRecord user, string? name, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user), ChangeNotice.Of(user),
            session => SetNameAsync(session, user.Tenant, user.Id, name), cancellationToken);

    public static ValueTask<DirectoryChange> SetNameAsync(
        ISqlSession session, TenantId tenant, AccountId user, string? name) => session.ChangeRowAsync(
        "UPDATE account SET display_name = $3, folded_name = $4 WHERE id = $1 AND tenant = $2", user.Value,
        tenant.Value, name, Folded.Person(name));

    /// <summary>Ends the user's console sessions too, so that a new password needs the present one.</summary>
    public Task<DirectoryChange> RequireChangeAsync(AccountRecord user, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user), ChangeNotice.Of(user),
            async session =>
            {
                _ = await session.RunAsync("DELETE FROM web_session WHERE login = $1", user.Id.Value)
                    .ConfigureAwait(false);
                return await session.ChangeRowAsync(
                    "UPDATE account SET must_change_password = 1 WHERE id = $1 AND tenant = $2", user.Id.Value,
                    user.Tenant.Value).ConfigureAwait(false);
            },
            cancellationToken);

    private static object?[] Values(CredentialWriter writer, AccountRecord user, ScramKeys keys, bool mustChange) =>
    [
        .. writer.Values(keys), mustChange ? 1 : 0, user.Id.Value, user.Tenant.Value, user.CredentialVersion,
    ];
}
