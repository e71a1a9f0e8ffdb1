using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Storage.Declarations;

internal enum OwnerKind
{
    Tenant,
    Domain,
    User,
}

/// <summary>How the rows of a table get into an export, and back from an export or a backup.</summary>
internal enum Transfer
{
    /// <summary>The rows are copied as the columns declare. An existing row with the same key is kept.</summary>
    Rows,

    /// <summary>The row exists already, such as that of the account. Columns that have their default are set.</summary>
    Columns,

    /// <summary>The content has a standard format, such as Maildir, and the feature's own code copies it.</summary>
    Files,

    /// <summary>The rows are not copied, and every export says so.</summary>
    LeftOut,

    /// <summary>The rows are derived or temporary, so nothing is lost without them.</summary>
    None,
}

/// <summary>The authority needed to import a value. Anybody who had the export may have edited it.</summary>
internal enum Authority
{
    /// <summary>The tenant could also set any such value through the API.</summary>
    Tenant,

    /// <summary>The value is the host's to set, but it can only restrict the tenant.</summary>
    Host,

    /// <summary>The value grants something, so the host must state that it trusts the export.</summary>
    Trusted,
}

/// <summary>Says when an import adds a missing value. <see cref="ImportGate"/> applies it.</summary>
internal enum ImportScope
{
    /// <summary>Only an owner that the import has added gets it. Another one may have had it, and dropped it.</summary>
    NewOwner,

    /// <summary>The value grants nothing, so every owner gets it.</summary>
    AnyOwner,

    /// <summary>The value gives access, so not even a new owner gets it if the export's domains were in use.</summary>
    Right,

    /// <summary>The row is a group. It also comes with new domains into a tenant that has others.</summary>
    Group,

    /// <summary>Like <see cref="NewOwner"/>, but without an override, because it would convert a mailbox.</summary>
    MailboxKind,
}

/// <summary>The part of a table that a feature stores for one kind of owner.</summary>
/// <param name="OwnerColumn">The column with the owner's id.</param>
/// <param name="Key">
/// The column that follows the owner in an index, or the owner column if each owner has one row. Rows are deleted with
/// their owner, in its order. Null if other code deletes them.
/// </param>
internal sealed record DeclaredTable(string Name, OwnerKind Owner, string OwnerColumn, string? Key)
{
    public Transfer Transfer { get; private init; }

    /// <summary>Why the rows are not copied, or the files that hold them.</summary>
    public string? Reason { get; private init; }

    public IReadOnlyList<DeclaredColumn> Columns { get; private init; } = [];

    public Func<SavedRow, Authority> AuthorityOf { get; private init; } = static _ => Authority.Trusted;

    /// <summary>The most rows that one owner may have.</summary>
    public int RowsMax { get; init; } = 1000;

    /// <summary>The owner column holds the domain's ASCII name instead of its id.</summary>
    public bool IsByName { get; init; }

    /// <summary>The key is a local part, so a row is not restored if a user has that name by then.</summary>
    public bool IsAddress { get; init; }

    /// <summary>Selects the rows of owner $1.</summary>
    public string Where { get; init; } = $"{OwnerColumn} = $1";

    /// <summary>The values work only together, so none is added to an owner who has different ones.</summary>
    public bool IsIndivisible { get; init; }

    /// <summary>Takes the present and the saved row. If true, an import treats the present values as missing.</summary>
    public Func<SavedRow, SavedRow, bool>? IsPlaceholder { get; init; }

    /// <summary>A statement that updates derived data after rows were added for owner $1.</summary>
    public string? AfterCopy { get; init; }

    /// <summary>Like <see cref="AfterCopy"/>, after a move has removed rows.</summary>
    public string? AfterRemoval { get; init; }

    /// <summary>The rows that name one of these by its negated id. A move removes them with it.</summary>
    public IReadOnlyList<(string Table, string Column)> LoginRows { get; init; } = [];

    /// <summary>Selects the rows that work only on their own server. A move leaves them alone on both.</summary>
    public Func<SavedRow, bool> IsOfServer { get; init; } = static _ => false;

    /// <summary>Rows that differ only in this key are one value, which a move replaces as a whole.</summary>
    public string? ListKey { get; init; }

    /// <summary>The rows are left out, and a move warns if their owner has any.</summary>
    public bool IsNamedByMove { get; init; }

    /// <summary>Returns why this store cannot take a row, or null.</summary>
    public Func<ISqlSession, SavedRow, ValueTask<string?>>? FindObstacle { get; init; }

    /// <summary>If set, a restore leaves the rows out for this reason, although an export has them.</summary>
    public string? NotRestoredBecause { get; init; }

    /// <summary>A restore that brings back the tenant itself ignores <see cref="NotRestoredBecause"/>.</summary>
    public bool IsRestoredWithTenant { get; init; }

    /// <summary>Like <see cref="FindObstacle"/>, for a row that may conflict with its owner's other data.</summary>
    public Func<ISqlSession, SettingsOwner, SavedRow, ValueTask<string?>>? FindConflict { get; init; }

    /// <summary>
    /// Selects the rows that name a group or all users of the tenant. In a tenant with other domains than those of the
    /// export, the same name stands for other people.
    /// </summary>
    public Func<SavedRow, bool>? NamesTenant { get; init; }

    public ImportScope Import { get; init; }

    /// <summary>Selects the rows that only restrict, which count as <see cref="ImportScope.AnyOwner"/>.</summary>
    public Func<SavedRow, bool>? Restricts { get; init; }

    /// <summary>Returns the folded name of the group that a row is or names, or null.</summary>
    public Func<SavedRow, string?>? GroupOf { get; init; }

    /// <summary>Selects the rows that give a right to all users of the tenant, or in all its mailboxes.</summary>
    public Func<SavedRow, bool>? CoversTenant { get; init; }

    /// <summary>The rows name other users, so a restore writes them after all users.</summary>
    public bool NamesUsers { get; init; }

    public static DeclaredTable OfUser(string name, string? key, string owner = "mailbox") =>
        new(name, OwnerKind.User, owner, key);

    public static DeclaredTable OfDomain(string name, string? key) => new(name, OwnerKind.Domain, "domain", key);

    public static DeclaredTable OfTenant(string name) => new(name, OwnerKind.Tenant, "tenant", "tenant");

    /// <summary>Declares columns of the owner's own row in "account", "domain" or "tenant".</summary>
    public static DeclaredTable OwnRow(OwnerKind owner, Authority authority, params DeclaredColumn[] columns) =>
        new DeclaredTable(
            owner switch { OwnerKind.User => "account", OwnerKind.Domain => "domain", _ => "tenant" }, owner, "id",
            null).Fills(authority, columns);

    /// <param name="columns">All columns except the owner's.</param>
    public DeclaredTable Copied(Authority authority, params DeclaredColumn[] columns) =>
        Copied(_ => authority, columns);

    public DeclaredTable Copied(Func<SavedRow, Authority> authority, params DeclaredColumn[] columns) =>
        this with { Transfer = Transfer.Rows, AuthorityOf = authority, Columns = columns };

    public DeclaredTable Fills(Authority authority, params DeclaredColumn[] columns) =>
        Copied(authority, columns) with { Transfer = Transfer.Columns };

    /// <param name="columns">The other columns, separated by spaces. A new one must be added to the files.</param>
    public DeclaredTable InFiles(string files, string columns) => this with
    {
        Transfer = Transfer.Files,
        Reason = files,
        Columns = DeclaredColumn.NotCopied(columns, files),
    };

    public DeclaredTable LeftOut(string reason) => this with { Transfer = Transfer.LeftOut, Reason = reason };

    public DeclaredTable Transient(string reason) => this with { Transfer = Transfer.None, Reason = reason };
}
