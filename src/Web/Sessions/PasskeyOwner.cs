using Microsoft.AspNetCore.Identity;

namespace MailCluster.Web.Sessions;

/// <summary>
/// Presents one person's passkeys as the user store that ASP.NET Core's passkey handler reads. A user is just an id.
/// The handler never writes; <see cref="Passkeys"/> stores the results.
/// </summary>
internal sealed class PasskeyOwner(string id, UserPasskeyInfo[] passkeys) : IUserPasskeyStore<string>
{
    public string Id => id;

    public UserManager<string> Manager => field ??= new(this, null!, null!, [], [], null!, new(), null!, null!);

    public Task<string> GetUserIdAsync(string user, CancellationToken cancellationToken) => Task.FromResult(user);

    public Task<string?> FindByIdAsync(string userId, CancellationToken cancellationToken) =>
        Task.FromResult(userId == id ? id : null);

    public Task<IList<UserPasskeyInfo>> GetPasskeysAsync(string user, CancellationToken cancellationToken) =>
        Task.FromResult<IList<UserPasskeyInfo>>(passkeys);

    public Task<UserPasskeyInfo?> FindPasskeyAsync(
        string user, byte[] credentialId, CancellationToken cancellationToken) => Task.FromResult(Find(credentialId));

    public Task<string?> FindByPasskeyIdAsync(byte[] credentialId, CancellationToken cancellationToken) =>
        Task.FromResult(Find(credentialId) is null ? null : id);

    public Task AddOrUpdatePasskeyAsync(string user, UserPasskeyInfo passkey, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task RemovePasskeyAsync(string user, byte[] credentialId, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<string?> GetUserNameAsync(string user, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task SetUserNameAsync(string user, string? userName, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<string?> GetNormalizedUserNameAsync(string user, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task SetNormalizedUserNameAsync(string user, string? normalizedName, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<string?> FindByNameAsync(string normalizedUserName, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<IdentityResult> CreateAsync(string user, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<IdentityResult> UpdateAsync(string user, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<IdentityResult> DeleteAsync(string user, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public void Dispose()
    {
        // Nothing is held. The interface requires this method.
    }

    private UserPasskeyInfo? Find(byte[] credentialId) =>
        Array.Find(passkeys, passkey => passkey.CredentialId.AsSpan().SequenceEqual(credentialId));
}
