using MailCluster.Admin.Access.Sessions;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;

namespace MailCluster.Import.Moves;

/// <summary>Another MailCluster. Each pass updates the mailbox in an export of the tenant, and imports that.</summary>
/// <param name="log">Receives the changes of users and settings.</param>
internal sealed class ClusterMoveSource(
    AdminClient client, AdminClient source, string export, Terminal log, TimeProvider time) : IMoveSource
{
    private static readonly TimeSpan QueueTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    private readonly ClusterChanges _changes = new(client, source, export, log.Error);

    public bool CanClose => true;

    public string NameOf(string address) => MailboxOf(address).Maildir;

    public Task PrepareAsync(bool finishes, bool isDryRun, CancellationToken cancellationToken) =>
        _changes.PrepareAsync(finishes, isDryRun, cancellationToken);

    public Task<List<string>> CompleteAsync() => _changes.CompleteAsync();

    public async Task<SourceMailbox> OpenAsync(ImportReport report, bool isInUse, CancellationToken cancellationToken)
    {
        var mailbox = MailboxOf(report.Mailbox);
        var view = await MoveCommand.GetAsync(source, report.Mailbox, cancellationToken);
        var here = await MoveCommand.GetAsync(client, report.Mailbox, cancellationToken);

        // This also keeps a cluster from importing its own mail, if the URL is the wrong one.
        if ((here.State, view.State) is not ((MoveNames.Finished, MoveNames.Away)
            or (MoveNames.Moving or MoveNames.Held, not (MoveNames.Moving or MoveNames.Held))))
        {
            throw new SourceFault(
                $"The user's state is {here.State} here and {view.State} at --cluster. It must be moving here only.");
        }

        await _changes.RequireSameUserAsync(report.Mailbox, cancellationToken);
        if (here.State == MoveNames.Moving && !report.DryRun)
        {
            await _changes.RefreshUserAsync(report.Mailbox, cancellationToken);
        }

        for (var attempt = 1; ; attempt++)
        {
            await mailbox.UpdateAsync(source, cancellationToken);

            // A delivery or a command that began before the mailbox was closed can end after that.
            (var before, view) = (view, await MoveCommand.GetAsync(source, report.Mailbox, cancellationToken));
            var isExact = view.Folders.SequenceEqual(before.Folders);
            if (isExact || view.State != MoveNames.Away)
            {
                // The export names the unique-id of every message, so the format is never used.
                return new(MaildirFolders.Open(mailbox.Maildir, UniqueIdFormat.Parse(UniqueIdFormat.Default, out _)))
                {
                    Octets = isExact
                        ? view.Folders.ToDictionary(static one => one.Name, static one => one.Octets) : null,
                };
            }

            if (attempt == 5)
            {
                throw new SourceFault("The old mailbox keeps changing, although it is closed.");
            }
        }
    }

    public async Task CloseAsync(string address, CancellationToken cancellationToken)
    {
        if ((await MoveCommand.SetAsync(source, MoveNames.Away, [address], false, cancellationToken)).Skipped
            is [var skipped])
        {
            throw new SourceFault($"The old cluster cannot close the mailbox: {skipped.Reason}");
        }

        var ended = await source.DeleteAsync(
            $"users/{AdminClient.Escape(address)}/sessions", SessionJson.Default.SessionsView, cancellationToken);
        if (ended.SilentNodes.Count > 0)
        {
            throw new SourceFault($"Nodes of the old cluster do not answer: {string.Join(", ", ended.SilentNodes)}.");
        }

        var since = time.GetTimestamp();
        while ((await MoveCommand.GetAsync(source, address, cancellationToken)).Queued > 0)
        {
            await (time.GetElapsedTime(since) < QueueTimeout ? Task.Delay(PollInterval, time, cancellationToken)
                : throw new SourceFault("The old cluster still has queued mail for the mailbox."));
        }
    }

    public Task ReopenAsync(string address, CancellationToken cancellationToken) =>
        MoveCommand.SetAsync(source, MoveNames.None, [address], false, cancellationToken);

    public Task ImportRestAsync(ImportReport report, CancellationToken cancellationToken) =>
        _changes.CarryUserAsync(report, cancellationToken);

    private ExportedMailbox MailboxOf(string address) => new(export, address, _changes.ExportedAs(address));
}
