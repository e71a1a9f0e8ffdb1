using System.Globalization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Frontend.Import;

/// <summary>
/// Dovecot's "dovecot-keywords": "0 $Junk" on a line says that "a" in the names of files stands for $Junk, "1" is "b"
/// and so on. Of every Maildir "P" is passed on, which IMAP calls $Forwarded.
/// </summary>
internal sealed class DovecotKeywords
{
    public const string FileName = "dovecot-keywords";

    private const int LettersMax = 26;

    private readonly Dictionary<char, string> _names = new() { ['P'] = "$Forwarded" };

    /// <summary>What is not there, or is damaged, names nothing.</summary>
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
            // The summary counts the messages that lose something.
        }

        return keywords;
    }

    /// <param name="letters">As <see cref="MaildirName.LettersOf"/>.</param>
    /// <param name="isComplete">False: a letter stands for nothing that is known.</param>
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
