using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>The copied rows of one user, domain or tenant, by the name of their table.</summary>
internal sealed class SavedSettings : Dictionary<string, List<SavedRow>>
{
    /// <summary>JSON can have null where the types allow none.</summary>
    public bool IsWellFormed() =>
        Values.All(static rows => rows?.TrueForAll(static row => row?.ContainsValue(null!) == false) == true);

    public void WithholdSecrets(OwnerKind owner) => Replace(owner, static column => column.IsSecret, (_, _) => null);

    /// <summary>Decrypts the values that the store has encrypted. Those that it cannot decrypt are withheld.</summary>
    public void Decrypt(OwnerKind owner, SecretProtector secrets)
    {
        OpenCredentials(owner, secrets);
        DecryptSecrets(owner, secrets);
    }

    public void OpenCredentials(OwnerKind owner, SecretProtector secrets) => Replace(
        owner, static column => column.Credential is not null,
        (column, text) => column.Credential!.OpenSaved(secrets.Key, text));

    private void DecryptSecrets(OwnerKind owner, SecretProtector secrets) => Replace(
        owner, static column => column.Encryption is not null,
        (column, text) =>
        {
            try
            {
                // A value from another store's backup must not make this node report that its own key is missing.
                var stored = Convert.FromBase64String(text);
                return !secrets.HasKey && stored.AsSpan().StartsWith(DataKey.Marker) ? null
                    : Convert.ToBase64String(secrets.Unprotect(column.Encryption!, stored));
            }
            catch (Exception fault)
                when (fault is CryptographicException or FormatException or StoreUnavailableException)
            {
                return null;
            }
        });

    /// <summary>Lists the values of the selected columns.</summary>
    public IEnumerable<(DeclaredColumn Column, SavedRow Row)> Find(
        OwnerKind owner, Func<DeclaredColumn, bool> selects) =>
        from copied in CopiedTable.Of(owner)
        from row in this.GetValueOrDefault(copied.Table.Name) ?? []
        from column in copied.Columns
        where selects(column) && row.ContainsKey(column.Name)
        select (column, row);

    /// <param name="replace">Returns the new value, or null to withhold it.</param>
    public void Replace(
        OwnerKind owner, Func<DeclaredColumn, bool> selects, Func<DeclaredColumn, string, string?> replace)
    {
        foreach (var (column, row) in Find(owner, selects))
        {
            if (replace(column, row[column.Name]) is { } value)
            {
                row[column.Name] = value;
            }
            else
            {
                _ = row.Remove(column.Name);
                row[SavedRow.Withheld] = $"{row.GetValueOrDefault(SavedRow.Withheld)} {column.Name}".TrimStart();
            }
        }
    }
}
