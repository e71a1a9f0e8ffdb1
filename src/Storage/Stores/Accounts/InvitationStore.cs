using System.Buffers.Binary;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>The user or the administrator whom an invitation is for. Exactly one of them is set.</summary>
internal sealed record Invitee(AccountRecord? User, AdministratorRow? Administrator = null)
{
    /// <summary>The tenant's administrator who gets the link. It ends if that person leaves.</summary>
    public string? Maker { get; init; }

    public long LoginId => User?.Id.Value ?? -Administrator!.Id;

    public string Name => User?.Address ?? Administrator!.Name;

    public TenantId? Tenant => User?.Tenant ?? Administrator!.Tenant;

    /// <summary>Changes with the credentials. Each password of an administrator has a new salt.</summary>
    public long Version =>
        User?.CredentialVersion ?? BinaryPrimitives.ReadInt64LittleEndian(Administrator!.Keys.Salt.AsSpan());
}

/// <summary>Stores the hashes of invitation codes. A person has at most one, which bounds the table.</summary>
internal sealed class InvitationStore(ISqlEngine engine, TimeProvider time)
{
    /// <summary>Replaces earlier invitations of the same people.</summary>
    public static async ValueTask<int> InsertAsync(
        ISqlSession session, (Invitee Person, byte[] Hash)[] invitations, DateTimeOffset expires)
    {
        await session.InsertAsync(
            "invitation",
            [
                new("owner", Array.ConvertAll(invitations, static one => one.Person.LoginId)),
                new("hash", Array.ConvertAll(invitations, static one => one.Hash)),
                new("tenant", Array.ConvertAll(invitations, static one => one.Person.Tenant?.Value ?? 0)),
                new("maker", Array.ConvertAll(invitations, static one => one.Person.Maker)),
                new("version", Array.ConvertAll(invitations, static one => one.Person.Version)),
                new("expires", Array.ConvertAll(invitations, _ => expires.ToUnixTimeMilliseconds())),
            ],
            "ON CONFLICT (owner) DO UPDATE SET hash = excluded.hash, tenant = excluded.tenant, "
            + "version = excluded.version, expires = excluded.expires, maker = excluded.maker").ConfigureAwait(false);
        return invitations.Length;
    }

    /// <inheritdoc cref="InsertAsync"/>
    public Task AddAsync(
        (Invitee Person, byte[] Hash)[] invitations, DateTimeOffset expires, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfLogin([.. invitations.Select(static one => one.Person.LoginId)]),
            session => InsertAsync(session, invitations, expires), static _ => default, cancellationToken);

    public Task<DirectoryChange> RemoveAsync(AccountId user, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.OfLogin(user.Value),
        default(ChangeNotice), session => session.ChangeRowAsync("DELETE FROM invitation WHERE owner = $1", user.Value),
        cancellationToken);

    /// <summary>Returns null unless the invitation can be accepted now.</summary>
    public ValueTask<Invitee?> FindAsync(byte[] hash, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindAsync(session, hash), cancellationToken);

    /// <summary>Sets the password and deletes the invitation in one commit, if the invitation is still valid.</summary>
    public Task<DirectoryChange> AcceptAsync(
        Invitee person, byte[] hash, ScramKeys keys, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfLogin(person.LoginId), ChangeNotice.Of(person.User, Topics.Private),
            async session =>
            {
                if (await FindAsync(session, hash).ConfigureAwait(false) is null
                    || !await TrySetKeysAsync(session, person, keys).ConfigureAwait(false))
                {
                    return DirectoryChange.NotFound;
                }

                await RecoveryStore.AdoptAsync(session, hash).ConfigureAwait(false);
                return await session.ChangeRowAsync("DELETE FROM invitation WHERE hash = $1", hash)
                    .ConfigureAwait(false);
            },
            cancellationToken);

    public static async ValueTask<bool> TrySetKeysAsync(ISqlSession session, Invitee person, ScramKeys keys) =>
        person.User is { } user
            ? await UserStore.TrySetKeysAsync(session, user, keys, mustChange: false).ConfigureAwait(false)
            : await AdministratorStore.SetKeysAsync(session, -person.LoginId, keys).ConfigureAwait(false)
                == DirectoryChange.Done;

    /// <summary>Returns the owner of a link, unless that person is suspended or has changed since.</summary>
    public static async ValueTask<Invitee?> FindOwnerAsync(ISqlSession session, long owner, long tenant, long version)
    {
        var person = owner > 0
            ? new Invitee(await session.FindAccountAsync(new AccountId(owner)).ConfigureAwait(false))
            : new Invitee(null, await AdministratorStore.FindAsync(session, -owner).ConfigureAwait(false));
        return person is { User.Suspended: false } or { Administrator.CanLogIn: true }
            && (person.Tenant?.Value ?? 0) == tenant && person.Version == version ? person : null;
    }

    private async ValueTask<Invitee?> FindAsync(ISqlSession session, byte[] hash)
    {
        if (await session.ListAsync(
            "SELECT owner, tenant, version FROM invitation WHERE hash = $1 AND expires > $2",
            static row => (row.Number(0), row.Number(1), row.Number(2)), hash,
            time.GetUtcNow().ToUnixTimeMilliseconds()).ConfigureAwait(false) is not [var (owner, tenant, version)])
        {
            return null;
        }

        var person = await FindOwnerAsync(session, owner, tenant, version).ConfigureAwait(false);
        return person?.User?.DirectoryKey is null ? person : null;
    }
}
