using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>A table whose rows belong to a mailbox.</summary>
/// <param name="Key">
/// The column that follows <paramref name="Owner"/> in an index. Rows are erased in batches, in its order.
/// </param>
/// <param name="Owner">The column with the id of the mailbox, which is also the id of its account.</param>
internal sealed record MailboxTable(string Name, string Key, string Owner = "mailbox")
{
    /// <summary>Deletes the first $2 rows of mailbox $1, and any further rows with the same key as the last.</summary>
    /// <remarks>The lower bound makes PostgreSQL use the index even if most of the table is this mailbox.</remarks>
    public string DeleteBatch { get; } =
        $"DELETE FROM {Name} WHERE {Owner} = $1 AND {Key} BETWEEN "
        + $"(SELECT {Key} FROM {Name} WHERE {Owner} = $1 ORDER BY {Key} LIMIT 1) AND (SELECT max({Key}) FROM "
        + $"(SELECT {Key} FROM {Name} WHERE {Owner} = $1 ORDER BY {Key} LIMIT $2) batch)";
}

/// <summary>A table whose rows belong to a domain, which its column "domain" names.</summary>
/// <param name="Key">The text column that tells the domain's entries apart.</param>
/// <param name="IsByName">True if the column holds the domain's ASCII name instead of its id.</param>
/// <param name="IsAddress">The key is a local part, so a row is not restored if a user has that name by then.</param>
internal sealed record DomainTable(string Name, string Key, bool IsByName = false, bool IsAddress = false)
{
    /// <summary>Returns the value that the column "domain" has for this domain.</summary>
    public object Domain(long id, string asciiName) => IsByName ? asciiName : id;
}

/// <summary>The tables in <see cref="Features"/> whose rows are deleted with their owner.</summary>
internal static class OwnedTables
{
    /// <summary>These rows are kept while their user is removed, and are erased with the user, in this order.</summary>
    public static readonly IReadOnlyList<MailboxTable> OfMailbox = [.. Of(OwnerKind.User).Select(ToMailboxTable)];

    /// <summary>Holds a mailbox's removed messages too, under the negative id.</summary>
    public static readonly MailboxTable Messages = OfMailbox.Single(static table => table.Name == "message");

    public static readonly MailboxTable Uploads = OfMailbox.Single(static table => table.Name == "upload");

    public static readonly MailboxTable ServedNotices =
        OfMailbox.Single(static table => table.Name == "served_notice");

    public static readonly IReadOnlyList<MailboxTable> TextIndex =
        [.. ContentFeatures.TextIndex.Tables.Select(ToMailboxTable)];

    /// <summary>These rows are hidden, restored and erased by <see cref="RemovedDomains"/>.</summary>
    public static readonly IReadOnlyList<DomainTable> OfDomain =
    [
        .. Of(OwnerKind.Domain)
            .Select(static table => new DomainTable(table.Name, table.Key!, table.IsByName, table.IsAddress)),
    ];

    /// <summary>These rows are deleted with the tenant that their column "tenant" names.</summary>
    public static readonly IReadOnlyList<string> OfTenant =
        [.. Of(OwnerKind.Tenant).Select(static table => table.Name)];

    private static IEnumerable<DeclaredTable> Of(OwnerKind owner) =>
        Features.Tables.Where(table => table.Owner == owner && table.Key is not null);

    private static MailboxTable ToMailboxTable(DeclaredTable table) => new(table.Name, table.Key!, table.OwnerColumn);
}
