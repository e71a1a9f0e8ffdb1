using System.Security.Cryptography;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Import.Acls;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import;

/// <summary>Reads a Maildir folder: one file per message in "cur" and "new". Files in "tmp" are incomplete.</summary>
internal sealed class MaildirSource : IMessageSource
{
    private static readonly string[] Subdirectories = ["new", "cur"];

    /// <summary>Files of other mail servers whose content is not imported, and what they hold.</summary>
    private static readonly (string File, string Content)[] Unread =
    [
        ("courierimapacl", "other users' access rights"),
        ("courierimapuiddb", "Courier's UIDs"), ("courierimapkeywords", "Courier's keywords"),
        ("courierpop3dsizelist", "Courier's POP3 unique-ids"),
    ];

    private readonly List<string> _warnings = [];
    private readonly DateTime[] _listedAt;
    private readonly string _folder;
    private readonly string _name;
    private readonly MaildirPaths _paths;
    private readonly DovecotKeywords _keywords;
    private readonly DovecotUidList? _uids;
    private readonly UniqueIdFormat? _format;
    private readonly List<Entry> _entries = [];

    /// <summary>Base names shared by several files. These messages are identified by name plus fields.</summary>
    private readonly HashSet<string> _ambiguousNames;

    private Dictionary<string, string>? _renamed;

    /// <param name="format">The format of the old POP3 unique-ids, or null if they are not imported.</param>
    /// <param name="below">The folder's path relative to <paramref name="root"/>; empty for the inbox.</param>
    /// <exception cref="SourceFault">
    /// The directory is not a Maildir, or unique-ids were requested and dovecot-uidlist is missing or damaged.
    /// </exception>
    public MaildirSource(string root, UniqueIdFormat? format, string below = "", MaildirPaths? paths = null)
    {
        _paths = paths ?? new(root);
        _folder = Path.Combine(root, below);
        _name = below;
        _format = format;
        if (below.Length == 0
            && !(Directory.Exists(Path.Combine(root, "cur")) && Directory.Exists(Path.Combine(root, "new"))))
        {
            throw new SourceFault($"{root} is not a Maildir: the directory \"cur\" or \"new\" is missing.");
        }

        _keywords = DovecotKeywords.Read(_folder);
        Details = FolderDetails.Read(Path.Combine(_folder, ExportNames.FolderDetails));
        _uids = ReadUids(Path.Combine(_folder, DovecotUidList.FileName), isNeeded: format is not null);

        _listedAt = ChangeTimes();
        foreach (var (place, file) in List())
        {
            var name = MaildirName.Parse(file);
            _entries.Add(new Entry(place, file, name, _uids?.Find(name.Unique)));
        }

        _entries.Sort();
        if (_uids is not null && IsByUid())
        {
            UidValidity = _uids.UidValidity;
        }
        else if (format is null)
        {
            _entries = [.. _entries.Select(static entry => entry with { Dovecot = null }).Order()];
        }

        _ambiguousNames = [.. _entries.Select(entry => entry.Name).DistinctBy(name => name.Unique)
            .GroupBy(name => name.Lasting).Where(same => same.Skip(1).Any()).Select(same => same.Key)];
        _warnings.AddRange(FindUnread());
    }

    public FolderDetails Details { get; }

    public string? FolderGuid => _uids?.FolderGuid;

    /// <summary>See <see cref="DovecotAttributes.Read"/>.</summary>
    public ILookup<string, Annotation>? Attributes { get; set; }

    public IReadOnlyList<UnreadName> UnreadNames { get; set; } = [];

    public IReadOnlyList<string> Places => MaildirPaths.Resolve(Path.Combine(_folder, "cur")) is var real
        && (_name.Length == 0 || !MaildirPaths.IsWithin(real, _paths.Root)) ? [real] : [];

    public long Total => _entries.Count;

    public uint UidValidity { get; }

    public uint UidNext => _uids?.UidNext is { } next and > 0 and <= ForeignUid.Most ? next : 1;

    /// <summary>A file that is renamed or moved while the folders are listed can be missed.</summary>
    public bool IsComplete => !HidesMessages && Directory.Exists(Path.Combine(_folder, "cur"))
        && ChangeTimes().SequenceEqual(_listedAt);

    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>True if directories that may be folders were left out.</summary>
    public bool HidesMessages { get; set; }

    public bool HasUidsOrKeywords => _uids is not null
        || _entries.Exists(entry => _keywords.Of(MaildirName.LettersOf(entry.File), out _).Count > 0);

    /// <summary>Lists subdirectories that contain "cur": ".Sent" in Maildir++, or "Sent" in other layouts.</summary>
    public IReadOnlyList<string> OtherFolders
    {
        get
        {
            try
            {
                return
                [
                    .. Directory.EnumerateDirectories(_folder)
                        .Where(path => Directory.Exists(Path.Combine(path, "cur")))
                        .Order(StringComparer.Ordinal).Select(path => $"{Path.GetFileName(path)} ({Count(path)})"),
                ];
            }
            catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
            {
                throw new SourceFault($"{_folder} cannot be read: {fault.Message}");
            }

            static int Count(string folder) => Subdirectories.Select(place => Path.Combine(folder, place))
                .Where(Directory.Exists).Sum(place => Directory.EnumerateFiles(place).Count());
        }
    }

    public Task<List<AclEntry>?> ReadAclAsync(CancellationToken cancellationToken) =>
        Task.FromResult<List<AclEntry>?>(DovecotAclFile.Read(_folder));

    public Task<SourceMetadata?> ReadMetadataAsync(bool isOfServer, CancellationToken cancellationToken) =>
        Task.FromResult((isOfServer ? DovecotAttributes.Server : FolderGuid) is { } guid && Attributes is not null
            ? new SourceMetadata(Attributes[guid]) : null);

    public Task OpenAsync(CancellationToken cancellationToken) => Subdirectories
        .Select(place => Path.Combine(_folder, place))
        .Select(path => File.Exists(path) ? $"{path} does not lead to a directory." : _paths.WhyForeign(path))
        .FirstOrDefault(static reason => reason is not null) is { } fault
            ? Task.FromException(new FolderFault(fault)) : Task.CompletedTask;

    public void Warn(IEnumerable<string> warnings) => _warnings.AddRange(warnings);

    /// <summary>Leaves out the messages that Dovecot has yet to give a UID, and returns their number.</summary>
    public int LeaveOutUnnumbered() => _format is null ? 0 : _entries.RemoveAll(static entry => entry.Dovecot is null);

    /// <summary>The content decides, because a move can change the name of the file.</summary>
    public string? IdentityOf(SourceMessage message)
    {
        try
        {
            using var content = message.Open().Content;
            return SourceKey.Of("c", SHA256.HashData(content));
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException or SourceFault)
        {
            return null;
        }
    }

    public IEnumerable<SourceMessage> Read()
    {
        for (var index = 0; index < _entries.Count; index++)
        {
            var entry = _entries[index];
            var file = new FileInfo(Path.Combine(_folder, entry.Subdirectory, entry.File));
            file = file.Exists ? file : new FileInfo(Find(entry));
            var uniqueId = entry.Dovecot is null || _format is null
                ? null
                : entry.Dovecot.UniqueId ?? _format.Write(entry.Dovecot, _uids!.UidValidity, entry.Name.Unique);
            var isValid = uniqueId is not null && ForeignUniqueId.IsValid(uniqueId);
            var name = IdentityOf(entry.Name);
            var keywords = _keywords.Of(MaildirName.LettersOf(entry.File), out var isComplete);
            yield return new SourceMessage(
                Path.Combine(_name, entry.Subdirectory, entry.File),
                KeyOf(name),
                new MessageOrigin(
                    file.Exists ? TimeOf(file) : DateTimeOffset.FromUnixTimeSeconds(entry.Name.Seconds),
                    entry.Name.Flags,
                    isValid ? uniqueId : null),
                file.Exists ? file.Length : 0,
                index + 1,
                () => Open(Find(entry)))
            {
                // Earlier versions imported only the inbox.
                EarlierKeys = _name.Length > 0 ? []
                    : [.. MaildirName.EarlierNames(entry.File).Where(earlier => earlier != name).Select(KeyOf)],
                LacksUniqueId = _format is not null && !isValid,
                AssumesUniqueId = _format is { IsAssumed: true } && entry.Dovecot?.UniqueId is null,
                LacksDate = !file.Exists,
                NamedTime = entry.Name.Seconds,
                Uid = entry.Dovecot?.Uid ?? 0,
                Keywords = [.. keywords, .. Details.KeywordsOf(entry.Name.Unique)],
                LosesFlags = !isComplete,
                HidesKeywords = !isComplete,
            };
        }
    }

    /// <summary>
    /// Returns true if the UIDs are valid and ascend in import order. They do not if Dovecot stored a different order
    /// for POP3.
    /// </summary>
    private bool IsByUid()
    {
        uint[] uids = [.. _entries.Select(static entry => entry.Dovecot).OfType<DovecotMessage>()
            .Select(static message => message.Uid)];
        return Array.TrueForAll(uids, static uid => uid is > 0 and <= ForeignUid.Most)
            && uids.Zip(uids.Skip(1)).All(static pair => pair.First < pair.Second);
    }

    /// <summary>Mail servers show the time of the file to which a link leads.</summary>
    private static DateTime TimeOf(FileInfo file) => file.Attributes.HasFlag(FileAttributes.ReparsePoint)
        ? File.GetLastWriteTimeUtc(MaildirPaths.Resolve(file.FullName)) : file.LastWriteTimeUtc;

    private OpenedMessage Open(string file) =>
        new FileInfo(file).LinkTarget is not null && _paths.WhyForeign(file) is { } reason
            ? throw new SourceFault(reason) : MessageFile.Open(file);

    private DateTime[] ChangeTimes() =>
        Array.ConvertAll(Subdirectories, place => Directory.GetLastWriteTimeUtc(Path.Combine(_folder, place)));

    private IEnumerable<string> FindUnread()
    {
        if (!Directory.Exists(Path.Combine(_folder, "cur")))
        {
            yield return "the directory \"cur\" is missing, so the messages that were read may be lost in this copy.";
        }

        if (_entries.Count > 0 && !File.Exists(Path.Combine(_folder, DovecotUidList.FileName)))
        {
            yield return $"there is no {DovecotUidList.FileName}, so mail clients will download the folder again. "
                + "If Dovecot keeps it elsewhere (CONTROL=), copy it into the folder, or import by IMAP.";
        }

        foreach (var (file, content) in Unread.Where(each => Path.Exists(Path.Combine(_folder, each.File))))
        {
            yield return $"{file} has {content}, which are not imported.";
        }

        foreach (var inner in Subdirectories.Select(place => Path.Combine(_folder, place)).Where(Directory.Exists)
            .SelectMany(Directory.EnumerateDirectories))
        {
            HidesMessages |= !Path.GetFileName(inner).StartsWith('.');
            yield return $"{inner} is a directory among the messages, and was left out.";
        }

        foreach (var same in _entries.GroupBy(static entry => entry.Name.Unique).Where(static same => same.Count() > 1))
        {
            yield return $"several files have the name {same.Key}. Only the first was imported.";
        }
    }

    private string KeyOf(string name) => SourceKey.Of("maildir", _name.Length == 0 ? name : $"{_name}/{name}");

    /// <summary>Returns null if the file is missing or unreadable and is not required.</summary>
    private DovecotUidList? ReadUids(string file, bool isNeeded)
    {
        try
        {
            using var text = new StreamReader(file);
            return DovecotUidList.Read(text);
        }
        catch (Exception fault) when (!isNeeded && fault is IOException or UnauthorizedAccessException or SourceFault)
        {
            if (fault is not FileNotFoundException)
            {
                _warnings.Add($"the UIDs cannot be kept, so IMAP clients will download it again. {fault.Message}");
            }

            return null;
        }
        catch (FileNotFoundException)
        {
            throw new SourceFault($"There is no {file}: Dovecot has not opened this Maildir, so it has no unique-ids.");
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new SourceFault($"{file} cannot be read: {fault.Message}");
        }
    }

    private string IdentityOf(MaildirName name) =>
        _ambiguousNames.Contains(name.Lasting) ? name.Unique : name.Lasting;

    private List<(string Place, string File)> List()
    {
        try
        {
            // Files whose names start with a dot are not messages (maildir(5)).
            return
            [
                .. Subdirectories.Where(place => Directory.Exists(Path.Combine(_folder, place)))
                    .SelectMany(place => Directory.EnumerateFiles(Path.Combine(_folder, place))
                        .Select(path => (place, Path.GetFileName(path))))
                    .Where(entry => !entry.Item2.StartsWith('.')),
            ];
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new SourceFault($"{_folder} cannot be read: {fault.Message}");
        }
    }

    /// <summary>
    /// Finds a message's current path. The old server may still be running; it moves read messages from "new" to "cur"
    /// and renames a file when its flags change. The new listing is cached, so that many renamed files do not cause one
    /// directory scan each.
    /// </summary>
    private string Find(Entry entry)
    {
        var path = Path.Combine(_folder, entry.Subdirectory, entry.File);
        if (File.Exists(path))
        {
            return path;
        }

        for (var isFresh = false; ; isFresh = true)
        {
            if (_renamed is null || isFresh)
            {
                _renamed = [];
                foreach (var (place, file) in List())
                {
                    _renamed[IdentityOf(MaildirName.Parse(file))] = Path.Combine(_folder, place, file);
                }
            }

            // A message that is missing from the listing has been deleted, so another scan would not find it.
            if (!_renamed.TryGetValue(IdentityOf(entry.Name), out var renamed))
            {
                return path;
            }

            if (isFresh || File.Exists(renamed))
            {
                return renamed;
            }
        }
    }

    /// <summary>
    /// A message file. Entries sort in POP3 order: by Dovecot's stored order, then by UID, and files that Dovecot has
    /// not indexed come last, by time.
    /// </summary>
    /// <param name="Subdirectory">"new" or "cur".</param>
    private sealed record Entry(string Subdirectory, string File, MaildirName Name, DovecotMessage? Dovecot)
        : IComparable<Entry>
    {
        public int CompareTo(Entry? other)
        {
            var order = Order.CompareTo(other!.Order);
            order = order != 0 ? order : Uid.CompareTo(other.Uid);
            return order != 0 ? order : Name.CompareTo(other.Name);
        }

        private long Order => Dovecot?.Order ?? long.MaxValue;

        private long Uid => Dovecot?.Uid ?? long.MaxValue;
    }
}
