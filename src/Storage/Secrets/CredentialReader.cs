using System.Runtime.InteropServices;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Secrets;

/// <summary>The SCRAM credentials in the table with the alias "a".</summary>
internal sealed class KeyFields(SqlFields fields)
{
    public Func<ISqlRow, byte[]> Salt { get; } = fields.Octets("a.salt");

    public Func<ISqlRow, long> Iterations { get; } = fields.Number("a.iterations");

    public Func<ISqlRow, byte[]?> StoredKey { get; } = fields.OctetsOrNull("a.stored_key");

    public Func<ISqlRow, byte[]?> ServerKey { get; } = fields.OctetsOrNull("a.server_key");
}

/// <summary>
/// Opens the credentials of one row. An unreadable value gives null and sets <see cref="Problem"/>, so that its owner
/// still receives mail, appears in lists and can get a new password.
/// </summary>
internal struct CredentialReader(ISqlRow row, SecretProtector secrets)
{
    public string? Problem { get; private set; }

    public ScramKeys? Keys(KeyFields keys) =>
        Bytes(CredentialColumn.StoredKey, keys.StoredKey) is { } stored
        && Bytes(CredentialColumn.ServerKey, keys.ServerKey) is { } server
            ? new(
                ImmutableCollectionsMarshal.AsImmutableArray(keys.Salt(row)), (int)keys.Iterations(row),
                ImmutableCollectionsMarshal.AsImmutableArray(stored),
                ImmutableCollectionsMarshal.AsImmutableArray(server))
            : null;

    public string? Text(CredentialColumn column, Func<ISqlRow, string?> read) =>
        read(row) is { } stored ? Checked(column.Open(secrets.Key, stored)) : null;

    public byte[]? Bytes(CredentialColumn column, Func<ISqlRow, byte[]?> read) =>
        read(row) is { } stored ? Checked(column.Open(secrets.Key, stored)) : null;

    public string? Text(CredentialColumn column, int index) => Text(column, one => one.TextOrNull(index));

    public byte[]? Bytes(CredentialColumn column, int index) =>
        Bytes(column, one => one.IsNull(index) ? null : one.Octets(index));

    private T? Checked<T>(T? opened)
        where T : class
    {
        Problem ??= opened is null ? secrets.ReportUnreadablePassword() : null;
        return opened;
    }
}
