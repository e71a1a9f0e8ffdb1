using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>What a client knows of a folder that it selects again (RFC 7162 §3.2.5).</summary>
/// <param name="KnownUids">Null: it did not say.</param>
internal sealed record Resync(UidValidity UidValidity, ModSeq Since, SequenceSet? KnownUids)
{
    /// <summary>
    /// "(" CONDSTORE / QRESYNC "(" uidvalidity mod-sequence-value [known-uids] [seq-match-data] ")" ")". What stands
    /// last only helps servers that forget what was removed.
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

    /// <summary>The client gives a command that takes MODSEQs; after the first it is told the highest (§3.1).</summary>
    public static void UseModSeqs(ImapSession session)
    {
        if (!session.IsCondStore && session.Selection is { } selection)
        {
            ImapResponses.HighestModSeq(session.Output, selection.View);
        }

        session.IsCondStore = true;
    }

    /// <summary>VANISHED (EARLIER) and the flags that have changed since.</summary>
    public void Tell(ImapSession session, Action then)
    {
        var selection = session.Selection!;
        if (Since.Value >= selection.View.HighestModSeq.Value)
        {
            then();
            return;
        }

        session.Ask(
            new ImapEffect.FindRemoved(selection.View.Folder, Since),
            removed =>
            {
                TellRemoved(session, selection.View, removed, KnownUids);
                var known = KnownUids is null ? null : new SearchKey.InSet(KnownUids, IsUid: true);
                foreach (var place in selection.View.ChangedSince(Since))
                {
                    if (known?.Matches(selection.View, place, null) ?? true)
                    {
                        ImapResponses.Changed(session.Output, selection, place, withModSeq: true);
                    }
                }

                then();
            },
            () =>
            {
                // No mailbox is selected after a SELECT that fails (RFC 9051 §6.3.2).
                session.Leave();
                session.TryLater();
            });
    }

    /// <summary>VANISHED (EARLIER) (RFC 7162 §3.2.10).</summary>
    /// <param name="removed">Without UIDs all that are not there are named: more than is needed is allowed.</param>
    /// <param name="known">UIDs that the client asks about; null: all.</param>
    public static void TellRemoved(ImapSession session, FolderView view, RemovedUids removed, SequenceSet? known)
    {
        // What the client still counts vanishes later, without EARLIER.
        var gone = removed.Uids is { } uids
            ? uids.Where(uid => view.IndexOf(uid) < 0).Select(static uid => (uid.Value, uid.Value)).Distinct().Order()
            : Missing(view);
        var text = SequenceSet.Of(known is null ? gone : known.Among(gone));
        if (text.Length > 0)
        {
            session.Output.Say($"* VANISHED (EARLIER) {text}\r\n");
        }
    }

    /// <summary>In ranges: a folder that was moved in has UIDs of ten digits, and few of them.</summary>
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
