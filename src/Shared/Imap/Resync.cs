using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>The QRESYNC parameter of SELECT, which describes the client's cached state (RFC 7162 §3.2.5).</summary>
/// <param name="KnownUids">Null if the client did not list its UIDs.</param>
internal sealed record Resync(UidValidity UidValidity, ModSeq Since, SequenceSet? KnownUids)
{
    /// <summary>
    /// Parses "(" CONDSTORE / QRESYNC "(" uidvalidity mod-sequence-value [known-uids] [seq-match-data] ")" ")". The
    /// seq-match-data is ignored, because it only helps servers that do not remember expunges.
    /// </summary>
    public static bool TryTake(ImapSession session, ref ImapArguments arguments, out Resync? resync)
    {
        resync = null;
        if (!arguments.TryTake((byte)'('))
        {
            return false;
        }

        if (arguments.TryTake((byte)')'))
        {
            return true;
        }

        session.IsCondStore = true;
        if (arguments.TryTakeWord("CONDSTORE"u8) && !arguments.TryTakeSpace())
        {
            return arguments.TryTake((byte)')');
        }

        if (!session.IsQresync || !arguments.TryTakeWord("QRESYNC"u8) || !arguments.TryTakeSpace()
            || !arguments.TryTake((byte)'(') || !arguments.TryTakeNumber(out var validity) || !arguments.TryTakeSpace()
            || !arguments.TryTakeNumber64(out var since))
        {
            return false;
        }

        SequenceSet? known = null;
        if (arguments.TryTakeSpace() && !arguments.IsNext((byte)'('))
        {
            if (!arguments.TryTakeSet(out var uids))
            {
                return false;
            }

            known = uids;
            _ = arguments.TryTakeSpace();
        }

        if (arguments.TryTake((byte)'(') && !(arguments.TryTakeSet(out _) && arguments.TryTakeSpace()
            && arguments.TryTakeSet(out _) && arguments.TryTake((byte)')')))
        {
            return false;
        }

        resync = new(new UidValidity(validity), new ModSeq(since), known);
        return arguments.TryTake((byte)')') && (!arguments.TryTakeSpace() || arguments.TryTakeWord("CONDSTORE"u8))
            && arguments.TryTake((byte)')');
    }

    /// <summary>
    /// Enables CONDSTORE. The first time, it reports the selected folder's HIGHESTMODSEQ (RFC 7162 §3.1).
    /// </summary>
    public static void UseModSeqs(ImapSession session)
    {
        if (!session.IsCondStore && session.Selection is { } selection)
        {
            ImapResponses.HighestModSeq(session.Output, selection.View);
        }

        session.IsCondStore = true;
    }

    /// <summary>Sends VANISHED (EARLIER) and the flags that have changed since the client's MODSEQ.</summary>
    public void SendChanges(ImapSession session, Action then)
    {
        var selection = session.Selection!;
        if (Since.Value == selection.View.HighestModSeq.Value)
        {
            then();
            return;
        }

        if (Since.Value > selection.View.HighestModSeq.Value)
        {
            // The client has this MODSEQ from the server that the folder was moved from, so anything may have changed.
            Send(new RemovedUids(Uids: null), default);
            return;
        }

        session.Ask(
            new ImapEffect.FindRemoved(selection.View.Folder, Since),
            removed => Send(removed, Since),
            () =>
            {
                // No mailbox is selected after a SELECT that fails (RFC 9051 §6.3.2).
                session.Leave();
                session.TryLater();
            });

        void Send(RemovedUids gone, ModSeq after)
        {
            SendVanished(session, selection.View, gone, KnownUids);
            var known = KnownUids is null ? null : new SearchKey.InSet(KnownUids, IsUid: true);
            foreach (var index in selection.View.ChangedSince(after))
            {
                if (known?.Matches(selection.View, index, null) ?? true)
                {
                    ImapResponses.Changed(session.Output, selection, index, withModSeq: true);
                }
            }

            then();
        }
    }

    /// <summary>Sends VANISHED (EARLIER) (RFC 7162 §3.2.10).</summary>
    /// <param name="removed">
    /// If it has no UID list, all missing UIDs are reported. The standard allows a superset.
    /// </param>
    /// <param name="known">The UIDs that the client asks about, or null for all.</param>
    public static void SendVanished(ImapSession session, FolderView view, RemovedUids removed, SequenceSet? known)
    {
        // Messages that are still in the client's view are reported later, without EARLIER.
        var gone = removed.Uids is { } uids
            ? uids.Where(uid => view.IndexOf(uid) < 0).Select(static uid => (uid.Value, uid.Value)).Distinct().Order()
            : Missing(view);
        var text = SequenceSet.Of(known is null ? gone : known.Among(gone));
        if (text.Length > 0)
        {
            session.Output.Say($"* VANISHED (EARLIER) {text}\r\n");
        }
    }

    /// <summary>
    /// Returns the unused UIDs as ranges, because an imported folder can have a few ten-digit UIDs with huge gaps.
    /// </summary>
    private static IEnumerable<(uint First, uint Last)> Missing(FolderView view)
    {
        var next = 1u;
        foreach (var message in view.Messages())
        {
            if (message.Uid.Value > next)
            {
                yield return (next, message.Uid.Value - 1);
            }

            next = message.Uid.Value + 1;
        }

        if (view.UidNext.Value > next)
        {
            yield return (next, view.UidNext.Value - 1);
        }
    }
}
