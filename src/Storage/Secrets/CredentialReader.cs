using System.Runtime.InteropServices;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Secrets;

/// <summary>
/// Opens the credentials of one row. An unreadable value gives null and sets <see cref="Problem"/>, so that its owner
/// still receives mail, appears in lists and can get a new password.
/// </summary>
internal struct CredentialReader(ISqlRow row, SecretProtector secrets)
{
    public string? Problem { get; private set; }

    /// <param name="salt">The column of the salt. The count, the StoredKey and the ServerKey follow it.</param>
    public ScramKeys? Keys(int salt) =>
        Bytes(CredentialColumn.StoredKey, salt + 2) is { } stored
        && Bytes(CredentialColumn.ServerKey, salt + 3) is { } server
            ? new(
                ImmutableCollectionsMarshal.AsImmutableArray(row.Octets(salt)), (int)row.Number(salt + 1),
                ImmutableCollectionsMarshal.AsImmutableArray(stored),
                ImmutableCollectionsMarshal.AsImmutableArray(server))
            : null;

    public string? Text(CredentialColumn column, int index) =>
        row.IsNull(index) ? null : Checked(column.Open(secrets.Key, row.Text(index)));

    public byte[]? Bytes(CredentialColumn column, int index) =>
        row.IsNull(index) ? null : Checked(column.Open(secrets.Key, row.Octets(index)));

    private T? Checked<T>(T? opened)
        where T : class
    {
        Problem ??= opened is null ? secrets.ReportUnreadablePassword() : null;
        return opened;
    }
}
