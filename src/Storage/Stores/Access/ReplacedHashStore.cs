using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Access;

/// <summary>
/// Recognizes the hash that a login has replaced, so that sending it again changes nothing. Its digest is keyed with
/// the new credentials: it is no easier to guess from than they are, and it matches nothing once they change.
/// </summary>
internal sealed class ReplacedHashStore(ISqlEngine engine)
{
    /// <summary>Call it in the transaction that replaces the account's hash with these credentials.</summary>
    public static async ValueTask NoteAsync(ISqlSession session, AccountRecord account, ScramKeys keys)
    {
        if ((account.ForeignHash ?? (account.Keys is { } old ? ScramKeysText.Write(old) : null)) is { } hash)
        {
            var digest = await CredentialWriter.TextAsync(session, CredentialColumn.ReplacedHash, DigestOf(hash, keys))
                .ConfigureAwait(false);
            _ = await session.RunAsync(
                "UPDATE account SET replaced_hash = $1 WHERE id = $2 AND credential_version = $3", digest,
                account.Id.Value, account.CredentialVersion).ConfigureAwait(false);
        }
    }

    public async ValueTask<bool> MatchesAsync(AccountRecord user, string hash, CancellationToken cancellationToken) =>
        user.Keys is { } keys && DigestOf(hash, keys) == await engine.ReadAsync(
            session => session.FindAsync(
                "SELECT replaced_hash FROM account WHERE id = $1 AND replaced_hash IS NOT NULL",
                row => CredentialColumn.ReplacedHash.Open(session.Secrets.Key, row.Text(0)) ?? "", user.Id.Value),
            cancellationToken).ConfigureAwait(false);

    public static string DigestOf(string hash, ScramKeys keys) =>
        Convert.ToBase64String(HMACSHA256.HashData(keys.StoredKey.ToArray(), Encoding.UTF8.GetBytes(hash)));
}
