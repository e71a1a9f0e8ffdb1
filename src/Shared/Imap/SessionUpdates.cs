using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>Brings a session up to date with the changes in its selected folder.</summary>
internal static class SessionUpdates
{
    /// <summary>
    /// Reports the changes. If the folder was deleted, ends the session and returns false (RFC 2180 §3.3).
    /// </summary>
    public static bool TakeNews(this ImapSession session, OpenedFolder opened, ImapUpdates news)
    {
        var isThere = session.TryAdvance(opened, news);
        if (isThere)
        {
            session.Selection!.TellFlags(session);
        }

        return isThere;
    }

    /// <summary>Like TakeNews, but flag changes are reported later (<see cref="ImapSelection.Advance"/>).</summary>
    public static bool TryAdvance(
        this ImapSession session, OpenedFolder opened, ImapUpdates news, Func<FolderMessage, bool>? isKnown = null)
    {
        if (opened.View is not { } view || view.UidValidity != session.Selection!.View.UidValidity)
        {
            session.End(ConnectionEndReason.NotAllowed, "The selected mailbox has been deleted");
            return false;
        }

        session.Selection.Advance(session, view, news, isKnown);
        return true;
    }

    /// <summary>
    /// Updates the view and then runs the command, or answers NO (invariant I11). A client may know a UID from another
    /// connection before this one has announced the message.
    /// </summary>
    public static void RunAfterNews(
        this ImapSession session, byte[] command, ImapCommandSpec row, bool isUid, ImapArguments arguments)
    {
        var isSaving = row.Verb == Commands.Search.Spec.Verb && Commands.Search.SavesResult(arguments);
        session.HasNews = false;
        session.Ask(
            new ImapEffect.Refresh(default),
            opened =>
            {
                var news = isUid ? row.NewsBeforeUid : ImapUpdates.WithoutRemovals;
                if (row.SendsFetch ? session.TryAdvance(opened, news) : session.TakeNews(opened, news))
                {
                    session.Run(command);
                }
            },
            () =>
            {
                if (isSaving)
                {
                    // A pipelined command must not apply "$" to the result of an earlier search (RFC 5182 §2.1).
                    session.Selection!.SavedUids = new([]);
                }

                session.TryLater();
            });
    }

    /// <summary>
    /// Updates the view and then runs pipelined downloads. All have been received, so one read covers them.
    /// </summary>
    public static void RunAfterNews(this ImapSession session, FetchRun run)
    {
        if (!session.HasNews)
        {
            Commands.Fetch.Execute(session, run);
            return;
        }

        session.HasNews = false;
        session.Ask(
            new ImapEffect.Refresh(default),
            opened =>
            {
                if (session.TryAdvance(opened, ImapUpdates.All))
                {
                    Commands.Fetch.Execute(session, run);
                }
            },
            () =>
            {
                foreach (var tag in run.Tags)
                {
                    session.Tag = tag;
                    session.TryLater();
                }
            });
    }
}
