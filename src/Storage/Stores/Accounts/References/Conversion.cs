using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>Says that accounts of one domain become shared mailboxes, or users.</summary>
/// <param name="Accounts">The local parts by the ids.</param>
internal sealed record KindChange(
    DomainRecord Domain, IReadOnlyDictionary<long, string> Accounts, bool ToShared, bool IsBySync)
{
    public static KindChange Of(AccountRecord account, bool toShared) => new(
        new(account.Domain, account.Tenant, account.DomainName),
        new Dictionary<long, string> { [account.Id.Value] = account.LocalPart }, toShared, IsBySync: false);
}

/// <summary>Declares what a <see cref="KindChange"/> does to the data of a feature.</summary>
internal sealed record Conversion(params ConversionRule[] Rules)
{
    /// <summary>Why the data stays without being named, if there are no rules.</summary>
    public string? Reason { get; private init; }

    public static Conversion Unaffected(string reason) => new() { Reason = reason };
}

/// <summary>Data that a conversion names, and that it either ends or leaves.</summary>
/// <param name="Name">The expression for the name in the report. "o" is the account, and "d" is its domain.</param>
/// <param name="Tables">The further tables that the name and the condition use, with their aliases.</param>
internal sealed record ConversionRule(ReferenceKind Kind, string Name, string Condition, params string[] Tables)
{
    /// <summary>The statements that end the data of the accounts in the array $1.</summary>
    public string[] Ends { get; init; } = [];

    /// <summary>The conversion warns of the data although it ends it.</summary>
    public bool Warns { get; init; }

    public Func<KindChange, bool> Applies { get; init; } = static _ => true;

    public async ValueTask FindAsync(ISqlSession session, KindChange change, ReferenceReport report) => report.Add(
        Kind with { Follows = Ends.Length > 0 && !Warns },
        await session.ListAsync(
            $"SELECT {Name}, o.local_part || '@' || d.name FROM account o CROSS JOIN domain d "
            + string.Concat(Tables.Select(static table => $"CROSS JOIN {table} "))
            + $"WHERE o.id = ANY ($1) AND d.id = o.domain AND ({Condition})",
            row => change.IsBySync && row.Text(0) != row.Text(1) ? $"{row.Text(0)} ({row.Text(1)})" : row.Text(0),
            change.Accounts.Keys.ToArray()).ConfigureAwait(false));
}
