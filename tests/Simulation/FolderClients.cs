using MailCluster.Actors;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Smtp;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation;

/// <summary>
/// Simulates IMAP clients that keep INBOX selected on any node. Each command must see everything that was committed
/// before it began, which includes everything that was acknowledged (I11). An idling client must not fall behind.
/// </summary>
internal sealed class FolderClients(World world)
{
    /// <summary>Longer than the interval at which a node renews its subscriptions, plus the longest retry.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    private readonly List<Session> _idlers = [];
    private readonly RecentMarks _marks = new(world.Scheduler.Time);

    public async Task WorkAsync(Chance chance)
    {
        while (!world.IsOver)
        {
            await world.WaitAsync(chance.Milliseconds(0, 500));
            if (Select(chance) is not { } session)
            {
                continue;
            }

            for (var i = chance.Between(1, 30); i > 0 && session.IsOpen && !world.IsOver; i--)
            {
                session.Parts.Commands++;
                await RunCommandAsync(session, chance);
                session.Parts.Commands--;
                await world.WaitAsync(chance.Milliseconds(0, chance.OneIn(2) ? 500 : 2));
            }

            session.Process.Post(() => session.Folder.Close());
        }
    }

    /// <summary>Starts idling sessions, which read only when they are woken and stay until the end.</summary>
    public async Task IdleAsync(Chance chance)
    {
        while (!world.IsOver)
        {
            await world.WaitAsync(chance.Milliseconds(0, 5000));
            if (Select(chance) is { } session)
            {
                _idlers.Add(session);
                void Wake() => session.Process.Post(() => _ = world.WatchAsync(ReadNewsAsync(session)));
                session.Folder.Watch(Wake);
                Wake();
            }
        }
    }

    /// <summary>Called after all faults were healed and all writes have ended.</summary>
    public async Task CheckIdlersAsync()
    {
        if (_idlers.Exists(IsBehind))
        {
            await world.WaitAsync(IdleTimeout);
        }

        if (_idlers.Find(IsBehind) is { } session)
        {
            throw new InvariantBrokenException(
                "I11", $"A client idling in mailbox {session.Mailbox.Value} stays at MODSEQ {session.Seen.Value}.");
        }
    }

    private static async Task ReadNewsAsync(Session session)
    {
        try
        {
            // Unlike a real session, this client does not wait for its previous read, which may finish after this one.
            var read = ++session.ReadsStarted;
            var view = (await session.Folder.RefreshAsync(default))!.View!;
            if (read > session.SeenByRead)
            {
                (session.Seen, session.SeenByRead) = (view.HighestModSeq, read);
            }
        }
        catch (StoreUnavailableException)
        {
            // The folder has to wake the session again.
        }
    }

    /// <summary>The view may be newer than the expected state, but not older in any respect.</summary>
    private static bool Includes(FolderView view, FolderView expected, FolderView now) =>
        view.HighestModSeq.Value >= expected.HighestModSeq.Value
        && expected.Messages().All(message => view.Find(message.Number) is { } seen
            ? seen == message || seen.ModSeq.Value > message.ModSeq.Value : now.Find(message.Number) is null)
        && view.Messages().All(
            message => message.Uid.Value >= expected.UidNext.Value || expected.IndexOf(message.Uid) >= 0);

    private bool IsBehind(Session session) =>
        !session.Process.IsDead && session.Seen != world.Database.Rows.Inbox(session.Mailbox).HighestModSeq;

    private Session? Select(Chance chance)
    {
        if (world.AnyNode(chance) is not { Process.IsPaused: false } node)
        {
            return null;
        }

        var (folders, mailbox) = (node.Parts!.Folders, chance.Of(world.Mailboxes));
        SelectedFolder? folder = null;
        node.Process.Enter(
            () => folder = new(folders, _marks, mailbox, FolderId.Inbox, isReadOnly: true));
        return new(node, node.Process, node.Parts, mailbox, folder!);
    }

    private async Task RunCommandAsync(Session session, Chance chance)
    {
        var expected = world.Database.Rows.Inbox(session.Mailbox);
        try
        {
            if (world.Planted != Planted.TrustedNotifications)
            {
                session.Folder.RequireSynchronization();
            }

            var view = (await session.Process.CallAsync(() => session.Folder.RefreshAsync(default).AsTask()))!.View!;
            world.Events.Add($"answer folder {session.Mailbox.Value} {view.HighestModSeq.Value}");
            world.Count("folder reads");
            if (!Includes(view, expected, world.Database.Rows.Inbox(session.Mailbox)))
            {
                throw new InvariantBrokenException(
                    "I11",
                    $"Mailbox {session.Mailbox.Value} is shown at {view.HighestModSeq}, not {expected.HighestModSeq}.");
            }

            if (view.Count > 0 && chance.OneIn(5))
            {
                await ToggleSeenAsync(session, view[chance.Below(view.Count)]);
            }
            else if (chance.OneIn(8))
            {
                await CopyAsync(session);
            }
        }
        catch (Exception failure) when (failure is StoreUnavailableException or AskFailedException)
        {
            world.Failed("folder command");
        }
        catch (ProcessEndedException)
        {
            // The connection was reset.
        }
    }

    /// <summary>Copies a message into INBOX. It brings no new body, so only its key prevents a duplicate.</summary>
    private async Task CopyAsync(Session session)
    {
        var body = new BodyId(world.Database.NextId());
        var copy = new MailboxChange.Put(FolderId.Inbox, [new PutMessage(body, 100, 103, default, 0, default, [])]);
        world.Mail.Sending(body, [session.Mailbox], hasText: false);
        try
        {
            var changed = await session.Process.CallAsync(
                () => session.Folders.ChangeAsync(session.Mailbox, copy, []).AsTask());
            var isDone = changed.Outcome == ChangeOutcome.Done;
            world.Mail.Answered(body, isDone ? AcceptVerdict.Committed : AcceptVerdict.Unavailable);
            world.Count(isDone ? "copies" : "failed folder command");
        }
        catch (AskFailedException failure) when (failure.Why is AskFailure.NotHere or AskFailure.MailboxFull)
        {
            world.Mail.Answered(body, AcceptVerdict.Unavailable);
            throw;
        }
    }

    private async Task ToggleSeenAsync(Session session, FolderMessage message)
    {
        var flags = new FlagChange(message.Flags, ~message.Flags & MessageAttributes.Seen, false, [], []);
        var store = new MailboxChange.SetFlags(FolderId.Inbox, [message.Number], flags, null);
        var changed = await session.Process.CallAsync(
            () => session.Folders.ChangeAsync(session.Mailbox, store, []).AsTask());
        if (changed.Outcome != ChangeOutcome.Done)
        {
            world.Failed("folder command");
            return;
        }

        world.Count("flag changes");
        if (world.Database.Rows.Inbox(session.Mailbox).HighestModSeq.Value < changed.ModSeq.Value)
        {
            throw new InvariantBrokenException(
                "I11", $"Mailbox {session.Mailbox.Value} acknowledged {changed.ModSeq} before its commit.");
        }
    }

    private sealed record Session(
        Node Node, SimulatedProcess Process, NodeParts Parts, MailboxId Mailbox, SelectedFolder Folder)
    {
        public OpenFolders Folders => Parts.Folders;

        /// <summary>A drain ends the session after its current command.</summary>
        public bool IsOpen => !Process.IsDead && !Node.IsLeaving;

        /// <summary>The highest MODSEQ that an idling client has received.</summary>
        public ModSeq Seen { get; set; }

        public int ReadsStarted { get; set; }

        public int SeenByRead { get; set; }
    }
}
