using System.Globalization;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>Stores a folder's special use, and the annotation that holds its sort order, on either engine.</summary>
internal static class FolderDescriptionSql
{
    private const string SetUse = "UPDATE folder SET special_use = nullif($3, '') WHERE mailbox = $1 AND id = $2";

    private const string SetOrder =
        "INSERT INTO annotation (mailbox, folder, name, value) "
        + $"SELECT mailbox, name, '{AccountFolder.SortOrderEntry}', $3 FROM folder WHERE mailbox = $1 AND id = $2 "
        + "ON CONFLICT (mailbox, folder, name) DO UPDATE SET value = excluded.value";

    public static IEnumerable<(string Sql, object[] Values)> Of(StoreOperation.DescribeFolder change)
    {
        var (mailbox, folder) = (change.Mailbox.Value, change.Folder.Value);
        if (change.SpecialUse is { } use)
        {
            yield return (SetUse, [mailbox, folder, use]);
        }

        if (change.SortOrder?.ToString(CultureInfo.InvariantCulture) is { } order)
        {
            yield return (SetOrder, [mailbox, folder, Encoding.ASCII.GetBytes(order)]);
        }
    }
}
