namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>
/// The recovery addresses that are a colleague's. They follow a rename. Nothing else needs to change them, because an
/// address works only while it belongs to the user who had it when it was confirmed.
/// </summary>
internal static class RecoveryReferences
{
    public static readonly AddressUse Addresses = new(FindAsync, FollowAsync);

    private static ValueTask<List<Row>> ListAsync(AddressScan scan) => scan.ListOfUsersAsync(
        "recovery_address", "owner", "x.address", "x.address",
        row => scan.Concerns(row.Text(0), row.Text(2)) ? new Row(row.Text(0), row.Number(1), row.Text(2)) : null);

    private static async ValueTask FindAsync(AddressScan scan, ReferenceReport report)
    {
        var effect = scan.Change.IsRename ? "They follow the new name."
            : scan.Change.IsMove ? "Their reset links will go to a mailbox of another tenant."
            : "They stop working, even if somebody else gets the address.";
        report.Add(
            new("recovery", "Recovery addresses of users", effect, scan.Change.IsRename),
            (await ListAsync(scan).ConfigureAwait(false)).Where(static row => row.User.Length > 0)
                .Select(row => scan.NameOf(row.User, report)));
    }

    private static async ValueTask FollowAsync(AddressScan scan)
    {
        if (scan.Change.IsRename && await ListAsync(scan).ConfigureAwait(false) is [_, ..] rows)
        {
            _ = await scan.Session.RunEachAsync(
                "UPDATE recovery_address SET address = $2 WHERE owner = $1",
                rows.Select(object?[] (row) => [row.Owner, scan.Map(row.Address)])).ConfigureAwait(false);
        }
    }

    private sealed record Row(string User, long Owner, string Address);
}
