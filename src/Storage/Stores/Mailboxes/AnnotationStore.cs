using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>Any node reads and writes the entries, and triggers make them follow their folder.</summary>
internal sealed class AnnotationStore(ISqlEngine engine) : IAnnotationStore
{
    private const string Sizes = "SELECT folder, name, length(value) FROM annotation WHERE mailbox = $1";

    private const string Upsert =
        "INSERT INTO annotation (mailbox, folder, name, value) VALUES ($1, $2, $3, $4) "
        + "ON CONFLICT (mailbox, folder, name) DO UPDATE SET value = excluded.value";

    public async ValueTask<Annotation[]?> ReadAsync(MailboxId mailbox, FolderRow? folder) =>
    [
        .. (await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT name, value FROM annotation WHERE mailbox = $1 AND folder = $2",
                static row => new Annotation(row.Text(0), row.Octets(1)), mailbox.Value, folder?.Name ?? ""),
            CancellationToken.None).ConfigureAwait(false)).OrderBy(static entry => entry.Name, StringComparer.Ordinal),
    ];

    public async ValueTask<MailboxChanged?> WriteAsync(MailboxId mailbox, FolderRow? folder, Annotation[] entries) =>
        new(await engine.WriteAsync(
            session => WriteAsync(session, mailbox.Value, folder, entries), CancellationToken.None)
            .ConfigureAwait(false));

    private static async ValueTask<ChangeOutcome> WriteAsync(
        ISqlSession session, long mailbox, FolderRow? folder, Annotation[] entries)
    {
        // The lock waits for a rename or deletion. It covers only this folder, because a commit locks several in an
        // order of its own. Simultaneous commands on different folders can therefore pass a limit together.
        if (await session.FindAsync(
            "SELECT name FROM folder WHERE mailbox = $1 AND id = $2 FOR UPDATE", static row => row.Text(0), mailbox,
            (long)(folder?.Id ?? FolderId.Inbox).Value).ConfigureAwait(false) is not { } present)
        {
            return ChangeOutcome.Conflict;
        }

        var owner = folder is null ? "" : present;
        var sizes = (await session.ListAsync(Sizes, static row => ((row.Text(0), row.Text(1)), row.Number(2)), mailbox)
            .ConfigureAwait(false)).ToDictionary();
        var (count, octets) = (sizes.Count, sizes.Values.Sum());
        foreach (var (name, value) in entries)
        {
            _ = sizes.Remove((owner, name));
            if (value is not null)
            {
                sizes[(owner, name)] = value.Length;
            }
        }

        // A user who is above a limit may still make changes that add nothing.
        if (sizes.Count > Math.Max(count, Annotation.CountMax)
            || sizes.Values.Sum() > Math.Max(octets, Annotation.TotalOctetsMax))
        {
            return ChangeOutcome.LimitReached;
        }

        foreach (var (name, value) in entries)
        {
            _ = value is not null
                ? await session.RunAsync(Upsert, mailbox, owner, name, value).ConfigureAwait(false)
                : await session.RunAsync(
                    "DELETE FROM annotation WHERE mailbox = $1 AND folder = $2 AND name = $3", mailbox, owner, name)
                    .ConfigureAwait(false);
        }

        return ChangeOutcome.Done;
    }
}
