using MailCluster.Actors.Storage;

namespace MailCluster.Storage.ObjectStorage;

internal enum FindingStatus
{
    Suspected,
    Lost,
    Repaired,
}

/// <summary>A body that could not be moved or did not pass the audit.</summary>
/// <param name="Mailboxes">Some of the users who have the message, or have deleted its notice.</param>
internal sealed record BodyFinding(BodyForm Body, ObjectStoreException Failure, IReadOnlyList<string> Mailboxes)
{
    private const string ListMailboxes = """
        SELECT DISTINCT a.local_part || '@' || d.name FROM (
            SELECT mailbox FROM message WHERE body = $1
            UNION ALL SELECT mailbox FROM body_tail t JOIN message c ON c.body = t.body WHERE t.source = $1
            UNION ALL SELECT mailbox FROM served_notice WHERE body = $1
            UNION ALL SELECT mailbox FROM body_tail t JOIN served_notice n ON n.body = t.body WHERE t.source = $1
            LIMIT 10) m
        JOIN account a ON a.id = abs(m.mailbox) JOIN domain d ON d.id = a.domain
        """;

    public ObjectFault Fault => Failure.Fault;

    public string Problem => Failure.Message;

    /// <summary>The state of the fault after an audit. A move leaves it null.</summary>
    public FindingStatus? Status { get; init; }

    public static async Task<BodyFinding> OfAsync(
        ISqlEngine engine, BodyForm body, ObjectStoreException failure, CancellationToken cancellationToken)
    {
        var mailboxes = await engine.ReadAsync(
            session => session.ListAsync(ListMailboxes, static row => row.Text(0), body.Id), cancellationToken)
            .ConfigureAwait(false);
        return new(body, failure, mailboxes);
    }
}
