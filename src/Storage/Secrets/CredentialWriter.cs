using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Secrets;

/// <summary>Gives credentials the form in which one transaction must store them.</summary>
/// <param name="key">Null stores them plain.</param>
internal sealed class CredentialWriter(DataKey? key)
{
    /// <summary>
    /// Reads the store's state, and keeps it from changing until the commit. A cached state would let a node that has
    /// missed a change write the old form into a row that the job has already passed.
    /// </summary>
    /// <exception cref="StoreUnavailableException">Passwords are sealed, and this node has no key.</exception>
    public static async ValueTask<CredentialWriter> OpenAsync(ISqlSession session)
    {
        if (session is DirectorySession { Credentials: { } known })
        {
            return known;
        }

        var state = (SealState)(await session.NumberAsync("SELECT password_state FROM data_key FOR KEY SHARE")
            .ConfigureAwait(false) ?? 0);
        if (state != SealState.Unsealed && !session.Secrets.HasKey)
        {
            throw new StoreUnavailableException(session.Secrets.ReportUnreadablePassword());
        }

        var writer = new CredentialWriter(state is SealState.Sealing or SealState.Sealed ? session.Secrets.Key : null);
        (session as DirectorySession)?.Credentials = writer;
        return writer;
    }

    /// <inheritdoc cref="Values"/>
    public static async ValueTask<object?[]> ValuesAsync(ISqlSession session, ScramKeys keys) =>
        (await OpenAsync(session).ConfigureAwait(false)).Values(keys);

    public static async ValueTask<string?> TextAsync(ISqlSession session, CredentialColumn column, string? plain) =>
        (await OpenAsync(session).ConfigureAwait(false)).Text(column, plain);

    /// <summary>Returns the values of salt, iterations, stored_key and server_key.</summary>
    public object?[] Values(ScramKeys? keys) =>
        [keys?.Salt.ToArray(), keys?.Iterations, StoredKey(keys), ServerKey(keys)];

    public byte[]? StoredKey(ScramKeys? keys) => Bytes(CredentialColumn.StoredKey, keys?.StoredKey.ToArray());

    public byte[]? ServerKey(ScramKeys? keys) => Bytes(CredentialColumn.ServerKey, keys?.ServerKey.ToArray());

    public string? ImportedHash(string? hash) => Text(CredentialColumn.ImportedHash, hash);

    public string? Text(CredentialColumn column, string? plain) =>
        key is null || plain is null ? plain : column.Seal(key, plain);

    public byte[]? Bytes(CredentialColumn column, byte[]? plain) =>
        key is null || plain is null ? plain : column.Seal(key, plain);

    /// <summary>Returns the values of a web session's stamp and sealed_stamp.</summary>
    public (long Plain, byte[]? Sealed) Stamp(long stamp) =>
        key is null ? (stamp, null) : (0, CredentialColumn.SessionStamp.Seal(key, SessionStamps.BytesOf(stamp)));
}
