using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Mailboxes.Jmap;

internal sealed record JournalRow(string State, string Digests, string Changes);

/// <summary>Stores the state and the last changes of the JMAP types that have few objects (decision 91).</summary>
internal sealed class JournalStore(ISqlEngine engine)
{
    private const string Replace =
        "INSERT INTO jmap_journal (mailbox, type, state, digests, changes) SELECT id, $2, $3, $4, $5 FROM mailbox "
        + "WHERE id = $1 ON CONFLICT (mailbox, type) DO UPDATE SET state = excluded.state, "
        + "digests = excluded.digests, changes = excluded.changes WHERE jmap_journal.state = $6";

    public ValueTask<JournalRow?> FindAsync(MailboxId mailbox, string type) => engine.ReadByIndexAsync(
        session => session.FindAsync(
            "SELECT state, digests, changes FROM jmap_journal WHERE mailbox = $1 AND type = $2",
            static row => new JournalRow(row.Text(0), row.Text(1), row.Text(2)), mailbox.Value, type),
        CancellationToken.None);

    public ValueTask<ImmutableArray<(string Type, string State)>> ListStatesAsync(MailboxId mailbox) =>
        engine.ReadByIndexAsync(
            session => session.ListAsync(
                "SELECT type, state FROM jmap_journal WHERE mailbox = $1", static row => (row.Text(0), row.Text(1)),
                mailbox.Value),
            CancellationToken.None);

    /// <summary>Returns false if another request has replaced the old state, or the mailbox is gone.</summary>
    public async Task<bool> TryReplaceAsync(MailboxId mailbox, string type, string oldState, JournalRow row) =>
        await engine.WriteAsync(
            session => session.RunAsync(Replace, mailbox.Value, type, row.State, row.Digests, row.Changes, oldState),
            CancellationToken.None).ConfigureAwait(false) == 1;
}
