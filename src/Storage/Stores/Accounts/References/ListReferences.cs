using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>A table whose key is an owner and one folded address or domain: sender lists and send-as grants.</summary>
/// <param name="owner">The column with the id of a user, or "tenant".</param>
/// <param name="values">The other columns, which must be numbers.</param>
/// <param name="afterMove">What a move does to an entry that crosses tenants, or null if it does nothing.</param>
internal sealed class ListReferences(
    string kind, string title, string table, string owner, string address, string[] values, string? afterMove = null)
{
    public static readonly AddressUse Grants = new ListReferences(
        "grant", "Send-as grants", "send_as", "account", "address", ["is_external"],
        "They have no effect across tenants.").Use with { DependsOnRecipient = true };

    public static readonly AddressUse UserSenders = Senders("user_sender", "mailbox");

    public static readonly AddressUse TenantSenders = Senders("tenant_sender", "tenant");

    private AddressUse Use => new(FindAsync, FollowAsync);

    /// <summary>Selects, by their values, the entries that also stay for an old address that is kept.</summary>
    private Func<long[], bool> StaysWithAlias { get; init; } = static _ => false;

    /// <summary>A blocked user could otherwise write from the alias.</summary>
    private static AddressUse Senders(string table, string owner) =>
        new ListReferences("sender", "Sender list entries", table, owner, "pattern", ["allows", "added"])
        {
            StaysWithAlias = static entry => entry[0] == 0,
        }.Use;

    private async ValueTask<List<Entry>> ListAsync(AddressScan scan)
    {
        var columns = $"x.{address}, x.{string.Join(", x.", values)}";
        return owner != "tenant"
            ? await scan.ListOfUsersAsync(table, owner, columns, $"x.{address}", Read).ConfigureAwait(false)
            : [
                .. (await scan.Session.ListAsync(
                    $"SELECT 'the tenant', tenant, {columns} FROM {table} x WHERE tenant = $1", Read, scan.Tenant)
                    .ConfigureAwait(false)).OfType<Entry>(),
            ];

        Entry? Read(ISqlRow row) => !scan.Concerns(row.Text(0), row.Text(2)) ? null
            : new(row.Text(0), row.Number(1), row.Text(2), [.. Enumerable.Range(3, values.Length).Select(row.Number)]);
    }

    private async ValueTask FindAsync(AddressScan scan, ReferenceReport report)
    {
        var effect = scan.Change.IsRename ? "They follow the new name."
            : scan.Change.IsMove ? afterMove : "They stay, and apply again if the address is added again.";
        if (effect is not null)
        {
            report.Add(
                new(kind, title, effect, scan.Change.IsRename),
                (await ListAsync(scan).ConfigureAwait(false)).Where(static entry => entry.Holder.Length > 0)
                .Select(entry => $"{scan.NameOf(entry.Holder, report)} for {scan.NameOf(entry.Address, report)}"));
        }
    }

    /// <summary>All old entries go first, because a sync may give one user the old address of another.</summary>
    private async ValueTask FollowAsync(AddressScan scan)
    {
        var entries = scan.Change.IsRename ? await ListAsync(scan).ConfigureAwait(false) : [];
        _ = await scan.Session.RunEachAsync(
            $"DELETE FROM {table} WHERE {owner} = $1 AND {address} = $2",
            entries.Where(entry => !(scan.Change.KeepsAlias && StaysWithAlias(entry.Values)))
                .Select(static entry => new object?[] { entry.Owner, entry.Address })).ConfigureAwait(false);
        foreach (var batch in entries.Chunk(DirectoryInserts.BatchRows))
        {
            await scan.Session.InsertAsync(
                table,
                [
                    new(owner, Array.ConvertAll(batch, static entry => entry.Owner)),
                    new(address, Array.ConvertAll(batch, entry => DomainName.FoldAddress(scan.Map(entry.Address)!))),
                    .. values.Select((name, at) => new SqlColumn(name, Array.ConvertAll(batch, one => one.Values[at]))),
                ],
                "ON CONFLICT DO NOTHING").ConfigureAwait(false);
        }
    }

    private sealed record Entry(string Holder, long Owner, string Address, long[] Values);
}
