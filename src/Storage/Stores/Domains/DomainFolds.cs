using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Domains;

/// <summary>
/// Versions up to 0.3.0 folded only ASCII letters, so BÜCHER.example was found under that spelling alone. The folded
/// names are repaired at every start, because a node of such a version may have written since the last one.
/// </summary>
internal static class DomainFolds
{
    /// <returns>The number of domains that were repaired.</returns>
    public static async ValueTask<int> RenewAsync(ISqlSession session)
    {
        var rows = await session.ListAsync(
            "SELECT id, name, folded FROM domain WHERE octet_length(folded) > length(folded) ORDER BY id",
            static row => (Id: row.Number(0), Wanted: DomainName.Fold(row.Text(1)), Stored: row.Text(2)))
            .ConfigureAwait(false);
        var repaired = 0;
        foreach (var row in rows.Where(static row => row.Wanted != row.Stored))
        {
            // The name is taken if the same domain was added under both spellings.
            repaired += await session.RunAsync(
                "UPDATE domain SET folded = $1 WHERE id = $2 AND NOT EXISTS (SELECT 1 FROM domain WHERE folded = $1)",
                row.Wanted, row.Id).ConfigureAwait(false);
        }

        return repaired;
    }
}
