using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>
/// Folders and keywords of a mailbox in its actor: what the next one gets. Numbers that were given for a commit that
/// failed stay a gap (I4).
/// </summary>
/// <param name="nextUidValidity">Above all that were given; the time in seconds where that is higher.</param>
/// <param name="unusedKeywords">Bits that no message has: they can be given to new keywords.</param>
public sealed class FolderBook(
    ImmutableArray<FolderPlace> folders, ImmutableArray<string> keywords, FolderId nextFolder,
    UidValidity nextUidValidity, long unusedKeywords = 0)
{
    /// <summary>Keywords that fit into the bits of a positive number. A mailbox can have more.</summary>
    public const int KeywordsMost = 63;

    /// <summary>From this many keywords on, loading a mailbox finds out which of them no message has.</summary>
    public const int KeywordsCheckedFrom = 32;

    /// <summary>Characters of a keyword.</summary>
    public const int KeywordLengthMax = 100;

    public const int FoldersMost = 10_000;

    /// <summary>Characters of all keywords in use together, which bounds the flags in a FETCH response.</summary>
    internal const int KeywordCharactersMax = 32 * 1024;

    private readonly Dictionary<FolderId, FolderPlace> _folders = folders.ToDictionary(static folder => folder.Id);
    private KeywordSet _unusedKeywords = KeywordSet.Of(
        new KeywordSet(unusedKeywords, null).Indexes().Where(index => index < keywords.Length));

    private ILookup<string, int>? _keywordIndexes;
    private int _nextFolder = nextFolder.Value;
    private uint _nextUidValidity = nextUidValidity.Value;

    public ImmutableArray<string> Keywords { get; private set; } = keywords;

    /// <summary>The keywords beyond the first 63 that no message has.</summary>
    internal KeywordSet UnusedMoreKeywords
    {
        init => _unusedKeywords = _unusedKeywords.Union(
            KeywordSet.Of(value.Indexes().Where(index => index < Keywords.Length)));
    }

    public int Count => _folders.Count;

    /// <summary>Octets in all folders but INBOX.</summary>
    public long OtherOctets { get; private set; } =
        folders.Where(static folder => folder.Id != FolderId.Inbox).Sum(static folder => folder.Octets);

    /// <summary>Where junk goes: the oldest folder that is for it; null: none is.</summary>
    public FolderPlace? Junk { get; private set; } = FindJunk(folders);

    /// <summary>Null: it is not there.</summary>
    public FolderPlace? Find(FolderId folder) => _folders.GetValueOrDefault(folder);

    public (FolderId Folder, UidValidity UidValidity) Next(DateTimeOffset now)
    {
        _nextUidValidity = (uint)Math.Clamp(now.ToUnixTimeSeconds(), _nextUidValidity, uint.MaxValue - 1);
        return (new(_nextFolder++), new(_nextUidValidity++));
    }

    /// <summary>Those of all folders made later are higher.</summary>
    public void Raise(UidValidity given) =>
        _nextUidValidity = Math.Max(_nextUidValidity, Math.Min(given.Value, uint.MaxValue - 2) + 1);

    public void Add(FolderPlace folder)
    {
        _folders[folder.Id] = folder;
        Junk ??= folder.IsForJunk ? folder : null;
    }

    public void Remove(FolderId folder)
    {
        Grow(folder, -(Find(folder)?.Octets ?? 0));
        _folders.Remove(folder);
        if (Junk?.Id == folder)
        {
            Junk = FindJunk(_folders.Values);
        }
    }

    /// <summary>By so many octets, or fewer when they are negative.</summary>
    public void Grow(FolderId folder, long octets)
    {
        if (Find(folder) is { } place && folder != FolderId.Inbox)
        {
            place.Octets += octets;
            OtherOctets += octets;
        }
    }

    /// <summary>Returns the keyword's bit; 0 if it is not among the first 63.</summary>
    public long Bit(string keyword) => FindKeywords([keyword]).First;

    /// <summary>Messages are to get these bits and so many new keywords. False: there is no room for those.</summary>
    public bool TryUse(long bits, int newKeywords) => TryUse(new KeywordSet(bits, null), newKeywords, 0);

    /// <summary>Returns the keyword's index: a new one or, if there is none, that of an unused keyword.</summary>
    public int Name(string keyword)
    {
        _keywordIndexes = null;
        if (Keywords.Length == KeywordSet.Capacity)
        {
            var index = _unusedKeywords.Indexes().First();
            _unusedKeywords = _unusedKeywords.Except(KeywordSet.Of([index]));
            Keywords = Keywords.SetItem(index, keyword);
            return index;
        }

        Keywords = Keywords.Add(keyword);
        return Keywords.Length - 1;
    }

    /// <summary>Back to what the mailbox had before names that were not written after all.</summary>
    public void Unname(ImmutableArray<string> before) => (Keywords, _keywordIndexes) = (before, null);

    /// <summary>Returns those of the keywords that the mailbox has.</summary>
    internal KeywordSet FindKeywords(ImmutableArray<string> names)
    {
        if (names.IsEmpty)
        {
            return default;
        }

        // A node that knows only the first 63 keywords can name one again, so a name may have two indexes.
        var indexes = _keywordIndexes ??= Keywords.Index().ToLookup(
            static each => each.Item, static each => each.Index, StringComparer.OrdinalIgnoreCase);
        return KeywordSet.Of(names.SelectMany(name => indexes[name]));
    }

    /// <summary>Reserves known keywords and room for new ones. Returns false if there is no room.</summary>
    internal bool TryUse(KeywordSet known, int newKeywords, long newCharacters)
    {
        var unused = _unusedKeywords.Except(known);
        var hasRoom = (newKeywords == 0 && unused == _unusedKeywords)
            || (newKeywords <= KeywordSet.Capacity - Keywords.Length + unused.Indexes().Count()
                && newCharacters + Keywords.Where((_, index) => !unused.Contains(index)).Sum(static name => name.Length)
                    <= KeywordCharactersMax);
        _unusedKeywords = hasRoom ? unused : _unusedKeywords;
        return hasRoom;
    }

    private static FolderPlace? FindJunk(IEnumerable<FolderPlace> folders) =>
        folders.Where(static folder => folder.IsForJunk).MinBy(static folder => folder.Id.Value);
}

/// <summary>A folder as its next message finds it.</summary>
/// <param name="specialUse">As in <see cref="FolderRow"/>.</param>
public sealed class FolderPlace(
    FolderId id, UidValidity uidValidity, Uid uidNext, long octets, string? specialUse = null)
{
    public FolderId Id => id;

    public bool IsForJunk { get; } = string.Equals(specialUse, SpecialUses.Junk, StringComparison.OrdinalIgnoreCase);

    public UidValidity UidValidity { get; set; } = uidValidity;

    /// <summary>Not of INBOX, whose UIDs <see cref="MailboxState"/> gives.</summary>
    public Uid UidNext { get; set; } = uidNext;

    public long Octets { get; set; } = octets;
}
