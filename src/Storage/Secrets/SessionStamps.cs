using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Secrets;

/// <summary>
/// A web session ends when its stamp no longer fits the password. A guess can be tested against a stamp as well as
/// against the credentials, so both are sealed.
/// </summary>
internal static class SessionStamps
{
    public static long Of(ScramKeys keys) => Digest(keys.StoredKey.AsSpan());

    public static long Of(AccountRecord user) =>
        user.Keys is { } keys ? Of(keys) : Digest(Encoding.UTF8.GetBytes(user.ForeignHash ?? ""));

    public static byte[] BytesOf(long stamp)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, stamp);
        return bytes;
    }

    /// <summary>Takes the columns of stamp and sealed_stamp. An unreadable stamp is 0, which fits no login.</summary>
    public static long Read(ISqlRow row, int plain, int box, SecretProtector secrets) =>
        new CredentialReader(row, secrets).Bytes(CredentialColumn.SessionStamp, box) is { Length: sizeof(long) } opened
            ? BinaryPrimitives.ReadInt64LittleEndian(opened) : row.Number(plain);

    /// <summary>Keeps a login's sessions valid when the same password is stored with new keys.</summary>
    public static async ValueTask RenewAsync(ISqlSession session, long login, long old, ScramKeys keys)
    {
        var writer = await CredentialWriter.OpenAsync(session).ConfigureAwait(false);
        var all = await ListAsync(session, "login = $1", login).ConfigureAwait(false);
        await WriteAsync(session, writer, all.Where(one => one.Stamp == old).Select(one => (one.Hash, Of(keys))))
            .ConfigureAwait(false);
    }

    /// <summary>Stores the stamps of the selected sessions in the writer's form.</summary>
    public static async ValueTask ConvertAsync(
        ISqlSession session, CredentialWriter writer, string where, object?[] values) =>
        await WriteAsync(session, writer, await ListAsync(session, where, values).ConfigureAwait(false))
            .ConfigureAwait(false);

    private static long Digest(ReadOnlySpan<byte> credential) =>
        BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(credential));

    private static ValueTask<ImmutableArray<(byte[] Hash, long Stamp)>> ListAsync(
        ISqlSession session, string where, params object?[] values) => session.ListAsync(
        $"SELECT hash, stamp, sealed_stamp FROM web_session WHERE {where}",
        row => (row.Octets(0), Read(row, 1, 2, session.Secrets)), values);

    private static async ValueTask WriteAsync(
        ISqlSession session, CredentialWriter writer, IEnumerable<(byte[] Hash, long Stamp)> stamps) =>
        await session.RunEachAsync(
            "UPDATE web_session SET stamp = $1, sealed_stamp = $2 WHERE hash = $3",
            from one in stamps
            let stamp = writer.Stamp(one.Stamp)
            select new object?[] { stamp.Plain, stamp.Sealed, one.Hash }).ConfigureAwait(false);
}
