using MailCluster.Shared.Translations;

namespace MailCluster.Actors.Translations;

/// <summary>The languages of a node: English, the built-in German, and the host's PO files on top of both.</summary>
internal sealed class LanguageCatalog
{
    private const int FilesMax = 200;
    private const int FileBytesMax = 4 * 1024 * 1024;
    private const int ProblemsPerFileMax = 20;
    private const string GermanTag = "de";

    /// <summary>Browsers, gettext and Weblate use different tags for these written languages.</summary>
    private static readonly string[][] s_synonyms =
        [["zh-Hant", "zh-TW", "zh-HK", "zh-MO"], ["zh-Hans", "zh-CN", "zh-SG", "zh"], ["nb", "nb-NO", "no"]];

    private static readonly Lazy<PoFile> s_german = new(static () =>
    {
        using var resource = typeof(LanguageCatalog).Assembly.GetManifestResourceStream("de.po")!;
        var bytes = new byte[resource.Length];
        resource.ReadExactly(bytes);
        return PoFile.Parse(bytes);
    });

    private readonly SortedDictionary<string, Lazy<Language>> _languages = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<Translation>> _files = [];
    private readonly List<string> _problems = [];
    private readonly string _host;

    /// <param name="host">The language of those who have no other.</param>
    /// <param name="folder">Has files such as fr.po and pt_BR.po, which are read at once. Null for none.</param>
    public LanguageCatalog(string host = "en", string? folder = null)
    {
        _host = host;
        if (folder is not null)
        {
            ReadFolder(folder);
        }

        foreach (var tag in _files.Keys.Union([Language.English.Tag, GermanTag]))
        {
            _languages[tag] = new(() => new(tag, TextsOf(tag)));
        }

        if (!_languages.ContainsKey(host) && Find(host) is null)
        {
            _problems.Add($"There is no usable file for the host's language {host}. English is used.");
        }
    }

    /// <summary>The built-in file. It has every text, so it also serves as the template.</summary>
    public static PoFile German => s_german.Value;

    /// <summary>The faults in the host's files, each with its file and line.</summary>
    public IReadOnlyList<string> Problems => _problems;

    public IEnumerable<Language> All => _languages.Values.Select(static language => language.Value);

    /// <summary>Returns the usable entries of a file, and adds its faults to the list.</summary>
    public static List<Translation> ReadFile(string path, List<string> problems)
    {
        try
        {
            using var stream = File.OpenRead(path);
            var bytes = new byte[stream.CanSeek ? Math.Min(stream.Length, FileBytesMax) : FileBytesMax];
            var length = stream.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
            if (length < FileBytesMax)
            {
                return Translation.Read(
                    PoFile.Parse(bytes.AsSpan(0, length)),
                    problem => problems.Add(FormattableString.Invariant($"{path}:{problem.Line}: {problem.Text}")));
            }

            problems.Add($"{path}: The file must be smaller than 4 MiB. It is not used.");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or ArgumentException)
        {
            problems.Add($"{path}: {failure.Message}");
        }

        return [];
    }

    /// <summary>Returns the language that a file is named after, or adds a fault to the list.</summary>
    public static string? TagOfFile(string path, List<string> problems)
    {
        var tag = Language.TagOf(Path.GetFileNameWithoutExtension(path));
        if (tag is null)
        {
            problems.Add($"{path}: Name the file after its language, such as fr.po or pt_BR.po. It is not used.");
        }

        return tag;
    }

    /// <summary>Returns the first of these languages that exists, or else the host's. Nulls are skipped.</summary>
    public Language Choose(params IEnumerable<string?> wanted) =>
        wanted.Append(_host).Select(Find).FirstOrDefault(static found => found is not null) ?? Language.English;

    /// <summary>For "de-AT", tries that, then "de" (RFC 4647 §3.4), and then another region.</summary>
    public Language? Find(string? name)
    {
        for (var tag = name is null ? null : Language.TagOf(name); tag is not null; tag = ParentOf(tag))
        {
            var prefix = $"{tag}-";
            var candidates = (s_synonyms.FirstOrDefault(group => group.Contains(tag)) ?? []).Prepend(tag)
                .Concat(_languages.Keys.Where(other => other.StartsWith(prefix, StringComparison.Ordinal)));
            if (candidates.FirstOrDefault(_languages.ContainsKey) is { } found)
            {
                return _languages[found].Value;
            }
        }

        return null;
    }

    private static string? ParentOf(string tag) => tag.LastIndexOf('-') is > 0 and var end ? tag[..end] : null;

    private List<Translation> TextsOf(string tag) =>
    [
        .. ParentOf(tag) is { } parent ? TextsOf(parent).Where(static text => text.Id != "English") : [],
        .. tag == GermanTag ? Translation.Read(German, static _ => { }) : [],
        .. _files.GetValueOrDefault(tag) ?? [],
    ];

    private List<Translation> Load(string path)
    {
        List<string> problems = [];
        var texts = ReadFile(path, problems);
        _problems.AddRange(problems.Take(ProblemsPerFileMax));
        if (problems.Count - ProblemsPerFileMax is > 0 and var more)
        {
            _problems.Add(FormattableString.Invariant($"{path}: 'mailcluster language check' lists {more} more."));
        }

        return texts;
    }

    private void ReadFolder(string folder)
    {
        try
        {
            EnumerationOptions search = new() { MatchCasing = MatchCasing.CaseInsensitive, IgnoreInaccessible = false };
            var paths = Directory.GetFiles(folder, "*.po", search);
            foreach (var path in paths.Order(StringComparer.Ordinal).Take(FilesMax))
            {
                // Poedit offers de_DE for German. As in gettext's msginit, that stands for the language itself.
                if (TagOfFile(path, _problems) is { } tag && Load(path) is [_, ..] texts
                    && !_files.TryAdd(tag.Split('-') is [var language, var region]
                        && language.Equals(region, StringComparison.OrdinalIgnoreCase) ? language : tag, texts))
                {
                    _problems.Add($"{path}: Another file has the same language. This one is not used.");
                }
            }

            if (paths.Length > FilesMax)
            {
                _problems.Add(FormattableString.Invariant($"{folder}: Only the first {FilesMax} files are used."));
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            _problems.Add($"{folder}: {failure.Message}");
        }
    }
}
