using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Http;

/// <summary>Creates API tokens, and finds the caller of a bearer token.</summary>
internal sealed class BearerTokens(AdminToken file, TokenStore store, TimeProvider time)
{
    /// <summary>Lets people and secret scanners recognize a token.</summary>
    private const string Prefix = "mct_";

    /// <summary>
    /// Version 0.7.0 does not know the scope "scim", and refuses a token of this form. The digest covers the prefix, so
    /// the scope also survives an import that drops its column.
    /// </summary>
    private const string ScimPrefix = Prefix + "scim_";

    private const int Digits = 64;

    /// <summary>The time of the last use is stored at most this often.</summary>
    private static readonly TimeSpan s_useAccuracy = TimeSpan.FromHours(1);

    public static string Make(bool isForScim = false) =>
        (isForScim ? ScimPrefix : Prefix) + RandomNumberGenerator.GetHexString(Digits, lowercase: true);

    /// <summary>A token has 256 random bits, so a fast hash protects it.</summary>
    public static byte[] Digest(string token) => SHA256.HashData(Encoding.UTF8.GetBytes(token));

    /// <summary>Returns null if the token is unknown, revoked or expired, or if its tenant is suspended.</summary>
    /// <param name="isPublic">Refuses the token file, which never expires and names nobody.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<Caller?> FindAsync(string token, bool isPublic, CancellationToken cancellationToken)
    {
        if (!isPublic && file.Matches(token))
        {
            return Caller.Host;
        }

        var (digest, now) = (Digest(token), time.GetUtcNow());
        var isForScim = token.StartsWith(ScimPrefix, StringComparison.Ordinal);
        if (token.Length != (isForScim ? ScimPrefix : Prefix).Length + Digits
            || !token.StartsWith(Prefix, StringComparison.Ordinal)
            || await store.FindAsync(digest, cancellationToken) is not { IsTenantSuspended: false } row
            || row.Expires <= now)
        {
            return null;
        }

        if (row.LastUsed is not { } used || now - used >= s_useAccuracy)
        {
            try
            {
                await store.NoteUseAsync(digest, now, cancellationToken);
            }
            catch (StoreUnavailableException)
            {
                // Reading must still work while the store accepts no writes.
            }
        }

        return new Caller((Role)row.Role, row.Tenant, $"token {row.Name}")
        {
            CanWrite = row.CanWrite, Expires = row.Expires, IsForScimOnly = isForScim || row.IsForScim,
            Maker = row.Maker, IsStopped = row.IsStopped, IsLockedByHost = row.IsTenantLocked,
        };
    }
}
