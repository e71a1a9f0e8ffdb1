using System.Globalization;
using MailCluster.Admin.Migration.MailUploads;

namespace MailCluster.Import;

/// <summary>
/// Maps the letters in Maildir file names to IMAP keywords. In Dovecot's "dovecot-keywords" file, the line "0 $Junk"
/// means that "a" stands for $Junk; 1 is "b", and so on. In every Maildir, "P" (passed) maps to $Forwarded.
/// </summary>
internal sealed class DovecotKeywords
{
    public const string FileName = "dovecot-keywords";

    private const int LettersMax = 26;

    private readonly Dictionary<char, string> _names = new() { ['P'] = "$Forwarded" };

    /// <summary>Reads the file. A missing file or a damaged line defines no keywords.</summary>
    public static DovecotKeywords Read(string folder)
    {
        var keywords = new DovecotKeywords();
        try
        {
            foreach (var line in File.ReadLines(Path.Combine(folder, FileName)))
            {
                keywords.Add(line);
            }
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            // Continue without the file. The summary counts the messages that lose keywords.
        }

        return keywords;
    }

    /// <param name="letters">The flag letters, from <see cref="MaildirName.LettersOf"/>.</param>
    /// <param name="isComplete">False if a letter is neither a system flag nor a known keyword.</param>
    public IReadOnlyList<string> Of(string letters, out bool isComplete)
    {
        List<string> found = [];
        isComplete = true;
        foreach (var letter in letters)
        {
            if (_names.TryGetValue(letter, out var name))
            {
                found.Add(name);
            }
            else
            {
                isComplete &= MaildirName.IsSystemFlag(letter);
            }
        }

        return found;
    }

    private void Add(string line)
    {
        var space = line.IndexOf(' ', StringComparison.Ordinal);
        if (space > 0
            && int.TryParse(line.AsSpan(0, space), NumberStyles.None, CultureInfo.InvariantCulture, out var at)
            && at < LettersMax && UploadHeaders.IsKeyword(line[(space + 1)..]))
        {
            _names[(char)('a' + at)] = line[(space + 1)..];
        }
    }
}
