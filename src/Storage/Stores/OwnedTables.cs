namespace MailCluster.Storage.Stores;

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

/// <summary>
/// Lists the tables that belong to a mailbox or to a domain. Removal, restore and erasure work from these lists, so a
/// new table needs only a line here. A test compares the lists with the schema of both engines.
/// </summary>
internal static class OwnedTables
{
    /// <summary>Holds a mailbox's removed messages too, under the negative id.</summary>
    public static readonly MailboxTable Messages = new("message", "number");

    /// <summary>The full-text index. A segment is deleted after its parts, so that none is left behind.</summary>
    public static readonly IReadOnlyList<MailboxTable> TextIndex =
        [new("indexed_text", "body"), new("text_part", "id"), new("text_segment", "id")];

    /// <summary>These rows are kept while their user is removed, and are deleted when the user is erased.</summary>
    /// <remarks>They are erased in this order. A commit is refused once its folder is gone.</remarks>
    public static readonly IReadOnlyList<MailboxTable> OfMailbox =
    [
        Messages,
        .. TextIndex,
        new("tombstone", "modseq"),
        new("import_mark", "source"),
        new("foreign_unique_id", "unique_id"),
        new("subscription", "name"),
        new("keyword", "id"),
        new("more_keyword", "id"),
        new("auto_replied", "sender"),
        new("auto_reply", "mailbox"),
        new("user_sender", "pattern"),
        new("sieve_script", "name"),
        new("sieve_mark", "hash"),
        new("sent_recipients", "hour", Owner: "account"),
        new("account_sending", "name", Owner: "account"),
        new("send_as", "address", Owner: "account"),
        new("second_factor", "id", Owner: "owner"),
        new("recent_login", "protocol", Owner: "account"),
        new("published_calendar", "collection"),
        new("collection_item", "collection"),
        new("collection_tombstone", "collection"),
        new("collection", "id"),
        new("unfinished_copy", "mailbox"),
        new("folder", "id"),
        new("removed_folder", "id"),
        new("mailbox", "id", Owner: "id"),
    ];

    /// <summary>These rows are hidden, restored and erased by <see cref="RemovedDomains"/>.</summary>
    public static readonly IReadOnlyList<DomainTable> OfDomain =
    [
        new("alias_target", "folded", IsAddress: true),
        new("alias", "folded", IsAddress: true),
        new("domain_setting", "name"),
        new("domain_mx", "name"),
        new("signing_key", "selector", IsByName: true),
        new("certificate", "subject"),
        new("certificate_key", "subject"),
    ];

    /// <summary>These rows are deleted with the tenant that their column "tenant" names.</summary>
    public static readonly IReadOnlyList<string> OfTenant =
    [
        "administrator", "api_token", "domain_claim", "tenant_directory", "sieve_script", "tenant_sender",
        "tenant_quarantine", "tenant_sending", "tenant_trace",
    ];

    /// <summary>Tables that have a mailbox or domain column, but whose rows are not deleted with their owner.</summary>
    public static readonly IReadOnlyList<string> Independent =
    [
        // The account is the owner itself. Its row is deleted last.
        "account",

        // Queued mail is delivered or bounced by the spool.
        "spool",

        // An entry is deleted with its spool row when it expires. Erasing its user makes it expire.
        "quarantine",

        // Past traffic still counts in the totals of its tenant.
        "traffic",

        // Entries outlive what they describe, until Audit.KeepFor has passed.
        "audit",

        // These describe remote domains.
        "domain_trouble",
        "sts_policy",
    ];
}
