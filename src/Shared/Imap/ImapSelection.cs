using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>The selected folder as the client knows it: sequence numbers are places in this view.</summary>
/// <param name="recentFrom">Messages from this UID on are \Recent in this session (RFC 3501 §2.3.2).</param>
internal sealed class ImapSelection(FolderView view, bool isReadOnly, Uid recentFrom)
{
    public FolderView View { get; private set; } = view;

    /// <summary>The view has messages that are gone, and a HIGHESTMODSEQ from before they went.</summary>
    public bool HasUntoldRemovals { get; private set; }

    /// <summary>By EXAMINE.</summary>
    public bool IsReadOnly => isReadOnly;

    public Uid RecentFrom => recentFrom;

    /// <summary>UIDs that the last SEARCH with SAVE found (RFC 5182 §2).</summary>
    public SequenceSet SavedUids { get; set; } = new([]);

    /// <summary>Places of the messages that a command names.</summary>
    public int[] Find(SequenceSet set, bool isUid) =>
        set == SequenceSet.Saved ? SavedUids.Find(View, isUid: true) : set.Find(View, isUid);

    public int Recent => View.Count - View.FirstFrom(recentFrom);

    /// <summary>
    /// What has happened since the last view, each change once. Messages whose removal may not be told yet stay in the
    /// view, so that the client's numbers stay what they are (RFC 2180 §4).
    /// </summary>
    /// <param name="isKnown">Changes of flags that the client does not have to be told; null: none.</param>
    public void Tell(ImapSession session, FolderView next, ImapNews news, Func<FolderMessage, bool>? isKnown = null)
    {
        if (ReferenceEquals(next, View))
        {
            return;
        }

        var difference = next.Since(View);
        HasUntoldRemovals = difference.Removed.Count > 0 && news != ImapNews.All;
        if (HasUntoldRemovals)
        {
            next = WithoutRemovals(next, difference);
            difference = next.Since(View);
        }

        var output = session.Output;
        if (session.IsQresync && difference.Removed.Count > 0)
        {
            output.Say($"* VANISHED {SequenceSet.Of(difference.Removed.Select(place => View[place].Uid.Value))}\r\n");
        }

        for (var i = difference.Removed.Count - 1; i >= 0 && !session.IsQresync; i--)
        {
            // From the last one, so that each number is right when it is read (RFC 9051 §7.5.1).
            output.Say($"* {difference.Removed[i] + 1} EXPUNGE\r\n");
        }

        var hasNewKeywords = next.Keywords.Length != View.Keywords.Length;
        View = next;
        if (difference.Added > 0)
        {
            output.Say($"* {next.Count} EXISTS\r\n");
            output.Say(session.IsRevision2 ? "" : $"* {Recent} RECENT\r\n");
        }

        if (hasNewKeywords)
        {
            ImapResponses.Flags(output, next);
        }

        foreach (var place in difference.Changed)
        {
            if (isKnown?.Invoke(next[place]) != true)
            {
                ImapResponses.Changed(output, this, place, session.IsCondStore);
            }
        }
    }

    /// <summary>The client's view with the new flags and new messages of <paramref name="next"/>.</summary>
    private FolderView WithoutRemovals(FolderView next, FolderDifference difference)
    {
        var places = difference.Changed.Concat(Enumerable.Range(next.Count - difference.Added, difference.Added));
        return View.With(new FolderDelta(
            View.HighestModSeq, next.UidNext, next.Keywords, [.. places.Select(place => next[place])], []));
    }
}
