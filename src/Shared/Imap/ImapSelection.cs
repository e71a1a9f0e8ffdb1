using System.Collections.Immutable;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap;

/// <summary>The selected folder as the client knows it. Sequence numbers are positions in this view.</summary>
/// <param name="recentFrom">No message below this UID is \Recent in this session (RFC 3501 §2.3.2).</param>
internal sealed class ImapSelection(FolderView view, bool isReadOnly, Uid recentFrom)
{
    /// <summary>The indexes of messages whose flag changes have not been reported yet, or null.</summary>
    private List<int>? _untoldFlags;

    /// <summary>The keywords that the last FLAGS response has named, if the folder is another user's.</summary>
    private KeywordSet _announced;

    public FolderView View { get; private set; } = view;

    /// <summary>The folder as it was last read. Unlike the view, it does not contain expunged messages.</summary>
    public FolderView Latest { get; private set; } = view;

    /// <summary>The view still contains expunged messages, and its HIGHESTMODSEQ predates their removal.</summary>
    public bool HasUntoldRemovals { get; private set; }

    /// <summary>The folder was opened with EXAMINE, or without a right to change it.</summary>
    public bool IsReadOnly => isReadOnly;

    /// <inheritdoc cref="FolderRow.Access"/>
    public FolderAccess? Access { get; set; }

    public FolderRole Role { get; init; }

    /// <summary>The rights at the last refresh. They only shape the responses.</summary>
    public AccessRights Rights => Access?.Rights ?? AccessRights.Owner;

    /// <summary>Folder ids are unique only within one mailbox.</summary>
    public bool Is(FolderRow folder) => View.Folder == folder.Id && Access?.Owner == folder.Access?.Owner;

    public KeywordSet UsedKeywords() =>
        View.Messages().Aggregate(default(KeywordSet), static (all, message) => all.Union(message.AllKeywords));

    /// <summary>
    /// Returns the keywords for a FLAGS response. All folders of a mailbox share one list, so another user gets only
    /// those of the messages in this folder.
    /// </summary>
    public ImmutableArray<string> AnnounceKeywords() => Access is { IsInNamespace: true } && !View.Keywords.IsEmpty
        ? (_announced = UsedKeywords()).NamesIn(View.Keywords) : View.Keywords;

    /// <summary>Reports the permanent flags again if a change of rights affects them (RFC 4314 §5.1.1).</summary>
    public void TakeRights(ImapSession session, OpenedFolder opened)
    {
        if (Access is { } before && opened.Access is { } now && now != before)
        {
            Access = now;
            if (!isReadOnly && AccessRules.FlagsOf(now.Rights) != AccessRules.FlagsOf(before.Rights))
            {
                ImapResponses.Flags(session.Output, this);
            }
        }
    }

    public RecentUids Recent { get; } = new(recentFrom);

    /// <summary>UIDs that the last SEARCH with SAVE found (RFC 5182 §2).</summary>
    public SequenceSet SavedUids { get; set; } = new([]);

    /// <summary>Returns the view indexes of the messages in a sequence set.</summary>
    public int[] Find(SequenceSet set, bool isUid) =>
        set == SequenceSet.Saved ? SavedUids.Find(View, isUid: true) : set.Find(View, isUid);

    public void TakeRecent(OpenedFolder opened)
    {
        if (opened is { View: { } next, RecentFrom: { } first })
        {
            Recent.Add(first, next.UidNext);
        }
    }

    /// <summary>
    /// Reports each change since the last view once. If expunges may not be reported yet, those messages stay in the
    /// view so that the client's sequence numbers do not change (RFC 2180 §4).
    /// </summary>
    /// <param name="isKnown">Selects flag changes that the client already knows. If null, all are reported.</param>
    public void Tell(
        ImapSession session, FolderView next, ImapUpdates updates, Func<FolderMessage, bool>? isKnown = null)
    {
        Advance(session, next, updates, isKnown);
        SendFlags(session);
    }

    /// <summary>
    /// Like <see cref="Tell"/>, but holds flag changes back until <see cref="SendFlags"/>. Simple clients take the
    /// first FETCH response for the one that they requested.
    /// </summary>
    public void Advance(
        ImapSession session, FolderView next, ImapUpdates updates, Func<FolderMessage, bool>? isKnown = null)
    {
        if (ReferenceEquals(next, View))
        {
            return;
        }

        Latest = next;
        var difference = next.Since(View);
        if (updates == ImapUpdates.All && difference.Removed.Count > 0)
        {
            // Report pending flag changes first, because the expunges will change their sequence numbers.
            SendFlags(session);
        }

        HasUntoldRemovals = difference.Removed.Count > 0 && updates != ImapUpdates.All;
        if (HasUntoldRemovals)
        {
            next = WithoutRemovals(next, difference);
            difference = next.Since(View);
        }

        var output = session.Output;
        if (session.IsQresync && difference.Removed.Count > 0)
        {
            output.Say($"* VANISHED {SequenceSet.Of(difference.Removed.Select(index => View[index].Uid.Value))}\r\n");
        }

        for (var i = difference.Removed.Count - 1; i >= 0 && !session.IsQresync; i--)
        {
            // Report from last to first, so that no EXPUNGE renumbers the next one (RFC 9051 §7.5.1).
            output.Say($"* {difference.Removed[i] + 1} EXPUNGE\r\n");
        }

        var hasNewKeywords = Access is { IsInNamespace: true }
            ? difference.Changed.Concat(Enumerable.Range(next.Count - difference.Added, difference.Added))
                .Any(index => _announced.Union(next[index].AllKeywords) != _announced)
            : !next.Keywords.AsSpan().SequenceEqual(View.Keywords.AsSpan());
        View = next;
        if (difference.Added > 0)
        {
            output.Say($"* {next.Count} EXISTS\r\n");
            output.Say(session.IsRevision2 ? "" : $"* {Recent.CountIn(next)} RECENT\r\n");
        }

        if (hasNewKeywords)
        {
            ImapResponses.Flags(output, this);
        }

        // A message that has changed again is reported only once, with its current flags.
        _untoldFlags = _untoldFlags?.Except(difference.Changed).ToList();
        foreach (var index in difference.Changed)
        {
            if (isKnown?.Invoke(next[index]) != true)
            {
                (_untoldFlags ??= []).Add(index);
            }
        }
    }

    public void SendFlags(ImapSession session)
    {
        for (var i = 0; i < _untoldFlags?.Count; i++)
        {
            ImapResponses.Changed(session.Output, this, _untoldFlags[i], session.IsCondStore);
        }

        _untoldFlags = null;
    }

    /// <summary>The client's view with the new flags and new messages of <paramref name="next"/>.</summary>
    private FolderView WithoutRemovals(FolderView next, FolderDifference difference)
    {
        var indexes = difference.Changed.Concat(Enumerable.Range(next.Count - difference.Added, difference.Added));
        return View.With(new FolderDelta(
            View.HighestModSeq, next.UidNext, next.Keywords, [.. indexes.Select(index => next[index])], []));
    }
}
