using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Declarations;

internal enum ColumnType
{
    Number,
    Text,
    Bytes,
}

/// <summary>One column of a <see cref="DeclaredTable"/>.</summary>
/// <param name="Min">The lowest number, or the shortest length, that an import accepts.</param>
internal sealed record DeclaredColumn(string Name, ColumnType Type, long Min, long Max)
{
    public const string PermanentIdName = "permanent_id";

    /// <summary>The column is nullable or has a default, so older exports and backups may lack it.</summary>
    public bool IsOptional { get; private init; }

    /// <summary>The default in the schema, if it is not NULL.</summary>
    public long? Default { get; private init; }

    /// <summary>The column tells the rows of one owner apart.</summary>
    public bool IsKey { get; private init; }

    /// <summary>The value is exported only under a passphrase.</summary>
    public bool IsSecret { get; private init; }

    /// <summary>Set if the store encrypts the value with its data key.</summary>
    public SecretColumn? Encryption { get; private init; }

    /// <summary>Set if the value is sealed while the store's passwords are.</summary>
    public CredentialColumn? Credential { get; private init; }

    /// <summary>Why the value is not copied, or null if it is.</summary>
    public string? Reason { get; private init; }

    /// <summary>Creates the value of a column that is not copied and has no default.</summary>
    public Func<long>? NewValue { get; private init; }

    /// <summary>For the id of another row: the expression that reads that row's name instead.</summary>
    public string? NameOfId { get; private init; }

    /// <summary>The query that finds the id again, from owner $1 and name $2.</summary>
    public string? IdOfName { get; private init; }

    /// <summary>The saved number is added to the present one, so that the counter never goes back.</summary>
    public bool IsCounter { get; init; }

    /// <summary>The text may be an address, which a restore adapts to the renames since the backup.</summary>
    public bool IsAddress { get; init; }

    /// <summary>An import treats it as an <see cref="ImportScope.Right"/>, unlike the rest of its row.</summary>
    public bool IsRight { get; init; }

    /// <summary>The expression that replaces the column in a backup that is older than it.</summary>
    public string? Formerly { get; init; }

    /// <summary>The column of a flag has the type boolean on PostgreSQL.</summary>
    public bool IsBoolean { get; init; }

    /// <summary>Drops what changes by mere use, which a move does not compare. Null drops the whole value.</summary>
    public Func<string, string?>? WithoutUsage { get; init; }

    /// <summary>The expression that is read in place of NULL, and from a backup that lacks the column.</summary>
    public string? Implied { get; init; }

    /// <summary>The expression that is read in place of the column, to leave some of its values out.</summary>
    public string? ReadAs { get; init; }

    public bool IsPermanentId => Name == PermanentIdName;

    public static DeclaredColumn Number(string name, long min = 0, long max = int.MaxValue) =>
        new(name, ColumnType.Number, min, max);

    public static DeclaredColumn Flag(string name) => Number(name, 0, 1);

    /// <summary>A time in Unix milliseconds.</summary>
    public static DeclaredColumn Time(string name) => Number(
        name, DateTimeOffset.MinValue.ToUnixTimeMilliseconds(), DateTimeOffset.MaxValue.ToUnixTimeMilliseconds());

    /// <summary>A text of up to 1000 characters is one line: it may not have control characters.</summary>
    public static DeclaredColumn Text(string name, int max = 1000) => new(name, ColumnType.Text, 0, max);

    public static DeclaredColumn Bytes(string name, int min = 0, int max = 65_536) =>
        new(name, ColumnType.Bytes, min, max);

    public static DeclaredColumn Encrypted(SecretColumn column) =>
        Bytes(column.Column).Secret() with { Encryption = column };

    /// <summary>The limits are those of the plain value.</summary>
    public static DeclaredColumn Sealable(CredentialColumn column, int min, int max) =>
        new(column.Name, column.IsText ? ColumnType.Text : ColumnType.Bytes, min, max)
        {
            IsSecret = true,
            Credential = column,
        };

    public static DeclaredColumn Link(string name, string nameOfId, string? idOfName) =>
        Text(name).Key() with { NameOfId = nameOfId, IdOfName = idOfName };

    public static DeclaredColumn Generated(string name, Func<long> create) =>
        Number(name) with { Reason = "each copy gets a new value", NewValue = create };

    /// <summary>Every row has one from its start, so a copy must replace it; see SavedIds.</summary>
    public static DeclaredColumn PermanentId() =>
        Number(PermanentIdName, 1, long.MaxValue).OrNull() with { Implied = "id" };

    /// <summary>The user who has set the row up in another user's mailbox.</summary>
    public static DeclaredColumn Person() =>
        Number("set_by") with { Reason = "a copy counts as set up by the administrator who imports it" };

    /// <param name="names">The names of the columns, separated by spaces.</param>
    public static DeclaredColumn[] NotCopied(string names, string reason) =>
        [.. names.Split(' ').Select(name => Text(name) with { Reason = reason })];

    public DeclaredColumn Key() => this with { IsKey = true };

    public DeclaredColumn Secret() => this with { IsSecret = true };

    public DeclaredColumn Usage() => this with { WithoutUsage = static _ => null };

    public DeclaredColumn OrNull() => this with { IsOptional = true };

    public DeclaredColumn Or(long preset) => this with { IsOptional = true, Default = preset };
}
