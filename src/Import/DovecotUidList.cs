using System.Globalization;

namespace MailCluster.Import;

/// <param name="Uid">The IMAP UID.</param>
/// <param name="UniqueId">The stored POP3 unique-id ("P"), which overrides the format; null if absent.</param>
/// <param name="Order">The position in the POP3 listing ("O"), which overrides UID order; null if absent.</param>
/// <param name="Guid">The message's GUID ("G"). If it is null, the file name is the GUID.</param>
internal sealed record DovecotMessage(uint Uid, string? UniqueId, uint? Order, string? Guid = null);

/// <summary>
/// Reads Dovecot's "dovecot-uidlist" file, version 3. A header line, "3 V1719400000 N5 G…", is followed by one line per
/// message, "UID key-value… :file".
/// </summary>
internal sealed class DovecotUidList
{
    public const string FileName = "dovecot-uidlist";

    private readonly Dictionary<string, DovecotMessage> _messages = [];

    private DovecotUidList(uint uidValidity) => UidValidity = uidValidity;

    public uint UidValidity { get; }

    /// <summary>The UIDNEXT in the first line. Lines that Dovecot has appended since may have higher UIDs.</summary>
    public uint UidNext { get; private init; }

    /// <summary>The folder's GUID, or null if the first line has none.</summary>
    public string? FolderGuid { get; private init; }

    public int Count => _messages.Count;

    /// <exception cref="SourceFault">The file is damaged or has another version.</exception>
    public static DovecotUidList Read(TextReader text)
    {
        var header = text.ReadLine()?.Split(' ') ?? throw new SourceFault($"{FileName} is empty.");
        if (header.Length < 2 || header[0] != "3")
        {
            throw new SourceFault(
                $"{FileName} is not in format version 3, which Dovecot has used since 1.1. Open the mailbox with a newer Dovecot first.");
        }

        var validity = Array.Find(header, word => word.StartsWith('V'));
        if (!TryNumber(validity.AsSpan(Math.Min(1, validity?.Length ?? 0)), out var uidValidity))
        {
            throw new SourceFault($"{FileName} has no UIDVALIDITY in its first line.");
        }

        var list = new DovecotUidList(uidValidity)
        {
            FolderGuid = Array.Find(header, word => word is ['G', _, ..])?[1..].ToLowerInvariant(),
            UidNext = Array.Find(header, word => word.StartsWith('N')) is { } given
                && TryNumber(given.AsSpan(1), out var next) ? next : 1,
        };
        for (var number = 2; text.ReadLine() is { } line; number++)
        {
            list.Add(line, number);
        }

        return list;
    }

    /// <summary>Returns null if Dovecot has not indexed the message yet, so that no client has seen it.</summary>
    /// <param name="unique">The file name without flags.</param>
    public DovecotMessage? Find(string unique) => _messages.GetValueOrDefault(unique);

    private static bool TryNumber(ReadOnlySpan<char> text, out uint number) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);

    private void Add(string line, int number)
    {
        // Editors may leave trailing spaces, and no Maildir file name ends with one.
        line = line.TrimEnd();
        if (line.Length == 0)
        {
            return;
        }

        var colon = line.IndexOf(" :", StringComparison.Ordinal);
        var words = (colon < 0 ? line : line[..colon]).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (colon < 0 || words.Length == 0 || !TryNumber(words[0], out var uid))
        {
            throw new SourceFault($"Line {number} of {FileName} cannot be read.");
        }

        // A later line overrides an earlier one, because Dovecot appends changes and only sometimes rewrites the file.
        var name = MaildirName.Parse(line[(colon + 2)..]).Unique;
        string? uniqueId = null;
        string? guid = null;
        uint? order = null;
        foreach (var word in words.AsSpan(1))
        {
            if (word[0] == 'P')
            {
                // An empty value means that the file name is the unique-id (Dovecot's maildir-mail.c).
                uniqueId = word.Length > 1 ? word[1..] : name;
            }
            else if (word[0] == 'G' && word.Length > 1)
            {
                guid = word[1..];
            }
            else if (word[0] == 'O' && TryNumber(word.AsSpan(1), out var place))
            {
                order = place;
            }
        }

        _messages[name] = new DovecotMessage(uid, uniqueId, order, guid);
    }
}
