using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Storage;

/// <summary>An administrator's filter for spool rows. A null field matches every row.</summary>
/// <param name="Recipient">The full recipient address. ASCII letters are compared case-insensitively.</param>
/// <param name="Domain">The recipient's domain, compared the same way.</param>
/// <param name="User">The authenticated user who submitted the message.</param>
/// <param name="IsHeld">If true, only held rows match. If false, all rows do.</param>
public sealed record SpoolFilter(
    MailboxId? Mailbox = null, string? Recipient = null, string? Domain = null, string? User = null,
    bool IsHeld = false)
{
    /// <summary>
    /// The recipient with its domain in the other form (Unicode or ASCII), which a client may have used. Null if there
    /// is no other form.
    /// </summary>
    public string? OtherRecipient =>
        Recipient?.LastIndexOf('@') is { } at && OtherForm(Recipient[(at + 1)..]) is { } other
        ? Recipient[..(at + 1)] + other : null;

    public string? OtherDomain => Domain is null ? null : OtherForm(Domain);

    private static string? OtherForm(string domain) => DomainName.OtherForm(DomainName.Fold(domain));
}

/// <summary>A page of mailboxes that have spooled messages.</summary>
/// <param name="Due">The mailboxes with a row that is due, ordered by shard and id.</param>
/// <param name="Next">Where the next page starts, or null if this is the last page.</param>
public readonly record struct SpoolMailboxes(ImmutableArray<MailboxId> Due, MailboxId? Next);

/// <summary>
/// Reads the spool, which holds the messages that await delivery. Writes go through the store writer. A row belongs to
/// its mailbox's shard, not to a node. No read loads more than its limit into memory, however long the spool is.
/// </summary>
public interface ISpoolStore
{
    /// <summary>The number of rows in the spool, including given-up ones. It needs no database read.</summary>
    long Count { get; }

    /// <summary>Returns a new id, in the same way as <see cref="IBodyStore.NextId"/>.</summary>
    SpoolId NextId();

    /// <summary>
    /// Examines the next <paramref name="limit"/> mailboxes that have spool rows, starting at <paramref name="from"/>,
    /// or at the beginning if that is null. The cost does not depend on the number of rows per mailbox. If few rows
    /// are due, a store may return all their mailboxes as the only page.
    /// </summary>
    ValueTask<SpoolMailboxes> ListMailboxesAsync(
        MailboxId? from, DateTimeOffset now, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Lists the rows of a mailbox that are due by <paramref name="until"/>, longest waiting first. Given-up rows are
    /// omitted.
    /// </summary>
    ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        MailboxId mailbox, DateTimeOffset until, int limit, CancellationToken cancellationToken);

    /// <summary>Returns a page of matching rows in id order. Quarantined rows are omitted.</summary>
    ValueTask<ImmutableArray<SpoolRow>> ListAsync(
        SpoolFilter filter, SpoolId after, int limit, CancellationToken cancellationToken);

    ValueTask<SpoolRow?> FindAsync(SpoolId id, CancellationToken cancellationToken);

    /// <summary>Lists the rows of one message, at most 1,000. The default reads the whole spool.</summary>
    async ValueTask<ImmutableArray<SpoolRow>> ListOfAsync(BodyId message, CancellationToken cancellationToken) =>
    [
        .. (await ListAsync(new(), default, int.MaxValue, cancellationToken))
            .Where(row => row.Body == message).Take(1000),
    ];

    /// <summary>
    /// Returns when the oldest row for a local mailbox was queued, or null if there is none. Given-up rows are ignored.
    /// </summary>
    ValueTask<DateTimeOffset?> FindOldestAsync(CancellationToken cancellationToken);
}
