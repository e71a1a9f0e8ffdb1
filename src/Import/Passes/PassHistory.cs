using MailCluster.Admin.Migration.ImportPasses;

namespace MailCluster.Import.Passes;

/// <summary>Compares the listing of a source with the marks of earlier passes.</summary>
internal sealed class PassHistory
{
    private readonly IReadOnlyList<ListedFolder> _folders;
    private readonly HashSet<string> _listed;
    private readonly Dictionary<string, Mark> _moved = [];

    /// <summary>The marks that may belong to a message whose identity could not be read.</summary>
    private readonly HashSet<string> _doubtful = [];

    /// <summary>The names under which this source was imported before, such as another path to a Maildir.</summary>
    private readonly HashSet<string> _sources;

    private Dictionary<string, Mark> _marks = [];

    public PassHistory(string source, IReadOnlyList<ListedFolder> folders, List<MarkView> marks)
    {
        (Source, _folders) = (source, folders);
        Refresh(marks);
        _listed = [.. folders.SelectMany(static folder => folder.Messages).Select(static message => message.Key)];
        _sources =
            [source, .. _listed.Select(key => _marks.GetValueOrDefault(key)?.Note?.Source).OfType<string>()];
        ReadLinks(marks);
    }

    public string Source { get; }

    /// <inheritdoc cref="_sources"/>
    public IReadOnlySet<string> Sources => _sources;

    /// <summary>The folders of this source in earlier passes.</summary>
    public IReadOnlyList<FolderNote> Links { get; private set; } = [];

    /// <summary>The folders of other sources that were imported into the same mailbox.</summary>
    public IReadOnlyList<FolderNote> OtherLinks { get; private set; } = [];

    /// <summary>The folders here whose source folders exist but were not read. Their mail has not vanished.</summary>
    public HashSet<int> Unread { get; } = [];

    public IEnumerable<Mark> Marks => _marks.Values;

    public void ReadLinks(List<MarkView> marks)
    {
        var links = marks.Where(static mark => mark.Messages.Count == 0)
            .Select(static mark => FolderNote.Parse(mark.Key, mark.Note)).OfType<FolderNote>()
            .OrderBy(link => link.Source != Source).ToLookup(link => _sources.Contains(link.Source));
        (Links, OtherLinks) = ([.. links[true]], [.. links[false]]);
    }

    public void Refresh(List<MarkView> marks) => _marks = marks.ToDictionary(static mark => mark.Key, Mark.Of);

    /// <summary>Returns the mark of a message that is still in the same place at the source.</summary>
    public Mark? Find(SourceMessage message) => _marks.GetValueOrDefault(message.Key)
        ?? message.EarlierKeys.Select(_marks.GetValueOrDefault).FirstOrDefault(static mark => mark is not null);

    /// <summary>Returns the mark of a message that had another place at the source.</summary>
    public Mark? FindMoved(SourceMessage message) => _moved.GetValueOrDefault(message.Key);

    public bool IsNew(SourceMessage message) => Find(message) is null && FindMoved(message) is null;

    /// <summary>Counts the messages of this source that earlier passes put into each folder.</summary>
    public Dictionary<int, int> CountByFolder() => _marks.Values.Select(static mark => mark.Note).OfType<MessageNote>()
        .Where(note => _sources.Contains(note.Source)).CountBy(static note => note.Folder).ToDictionary();

    /// <summary>Returns the messages that are gone from the source and unchanged here.</summary>
    public List<Mark> Deleted()
    {
        var moved = _moved.Values.Select(static mark => mark.Key).ToHashSet();
        var gone = Vanished().Where(mark => mark.Note!.Source == Source && mark.Unchanged is not null
            && !mark.Note.IsBorrowed && !moved.Contains(mark.Key) && !_doubtful.Contains(mark.Key)).ToList();

        // Another source may have the same message.
        var keys = gone.Select(static mark => mark.Key).ToHashSet();
        var needed = Marks.Where(mark => !keys.Contains(mark.Key)).Select(static mark => mark.Number).ToHashSet();
        return gone.FindAll(mark => !needed.Contains(mark.Number));
    }

    /// <summary>
    /// Pairs each unknown message with a vanished one of the same identity. A message without a pair is imported, so
    /// both are kept if in doubt.
    /// </summary>
    /// <param name="isUnread">True for a folder that exists but was not read. Its messages have not vanished.</param>
    /// <exception cref="SourceFault">The source no longer answers.</exception>
    public async Task FindMovesAsync(Func<FolderNote, bool> isUnread, CancellationToken cancellationToken)
    {
        Unread.UnionWith(Links.Concat(OtherLinks).Where(isUnread).Select(static link => link.Folder));
        var vanished = Vanished().Where(static mark => mark.Note!.Identity is not null)
            .OrderBy(static mark => mark.Here?.Uid ?? uint.MaxValue).ToLookup(static mark => mark.Note!.Hint);
        List<(SourceMessage Message, uint UidValidity, string Hint, string? Identity)> found = [];
        foreach (var folder in vanished.Count == 0 ? [] : _folders)
        {
            SourceMessage[] unknown =
            [
                .. folder.Messages.Where(message =>
                    Find(message) is null && vanished.Contains(MessageNote.HintOf(folder.Source, message))),
            ];
            var identities = await IdentifyAsync(folder.Source, unknown, cancellationToken);
            found.AddRange(unknown.Select(message => (
                message, folder.Source.UidValidity, MessageNote.HintOf(folder.Source, message),
                identities.GetValueOrDefault(message.Key))));
        }

        var unreadable = found.Where(static each => each.Identity is null).Select(static each => each.Hint).Distinct();
        _doubtful.UnionWith(unreadable.SelectMany(hint => vanished[hint], static (_, mark) => mark.Key));
        PairMoved(found, [.. vanished.SelectMany(static same => same)]);
    }

    private void PairMoved(
        List<(SourceMessage Message, uint UidValidity, string Hint, string? Identity)> found, List<Mark> vanished)
    {
        // Among identical copies, a message in a renamed folder is the one that has its UID.
        var places = Links.Select(static link => (link.Folder, link.UidValidity)).ToHashSet();
        var byUid = vanished.ToLookup(static mark => (mark.Note!.Hint, mark.Note.Identity, mark.Here?.Uid));
        HashSet<string> paired = [];
        foreach (var (message, validity, hint, identity) in found)
        {
            var same = byUid[(hint, identity, message.Uid)]
                .FirstOrDefault(mark => !paired.Contains(mark.Key) && places.Contains((mark.Note!.Folder, validity)));
            if (same is not null && _moved.TryAdd(message.Key, same))
            {
                paired.Add(same.Key);
            }
        }

        var others = vanished.ExceptBy(paired, static mark => mark.Key)
            .GroupBy(static mark => (mark.Note!.Hint, mark.Note.Identity))
            .ToDictionary(static same => same.Key, static same => new Queue<Mark>(same));
        foreach (var (message, _, hint, identity) in found.Where(each => !_moved.ContainsKey(each.Message.Key)))
        {
            if (others.TryGetValue((hint, identity), out var same) && same.TryDequeue(out var mark))
            {
                _moved[message.Key] = mark;
            }
        }
    }

    private static async Task<Dictionary<string, string?>> IdentifyAsync(
        IMessageSource source, SourceMessage[] messages, CancellationToken cancellationToken)
    {
        try
        {
            return messages.Length == 0 ? [] : await source.IdentifyAsync(messages, cancellationToken);
        }
        catch (FolderFault)
        {
            // The attempt to copy the messages reports the cause.
            return [];
        }
    }

    private IEnumerable<Mark> Vanished() => _marks.Values.Where(
        mark => mark.Note is { } note && _sources.Contains(note.Source) && !_listed.Contains(mark.Key)
            && !Unread.Contains(note.Folder));
}
