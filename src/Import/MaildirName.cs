using System.Buffers;
using System.Globalization;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Import;

/// <summary>
/// A parsed Maildir file name. It has the form seconds.unique.host, followed by optional fields (such as ",S=" and the
/// size), and optionally by ":2," and one letter per flag.
/// </summary>
/// <param name="Unique">The name without flags, which is how Dovecot identifies the message.</param>
/// <param name="Seconds">The Unix time, or 0 if the name does not start with a number.</param>
/// <param name="LosesFlags">True if some letters are not system flags, such as P (passed) or keywords.</param>
internal readonly record struct MaildirName(string Unique, long Seconds, MessageAttributes Flags, bool LosesFlags)
    : IComparable<MaildirName>
{
    private const string FlagsMark = "2,";

    /// <summary>The flags of maildir(5), in the order in which they are written.</summary>
    private const string SystemFlags = "DFPRST";

    /// <summary>All flag letters. Dovecot uses lower-case letters for keywords.</summary>
    private static readonly SearchValues<char> FlagLetters =
        SearchValues.Create($"{SystemFlags}abcdefghijklmnopqrstuvwxyz");

    /// <summary>
    /// The colon and its substitutes in copies made on Windows, where file names cannot contain one. mutt and Python
    /// use "!" or ";", archivers use "_" or "-", and Cygwin and WSL use U+F03A.
    /// </summary>
    private const string Colons = ":;!_-\uF03A";

    /// <summary>
    /// The name without flags or fields, which never changes for a message. Fields can change: Dovecot corrects ",S=",
    /// and programs that copy mailboxes add ",U=".
    /// </summary>
    public string Lasting => Unique.IndexOf(',', StringComparison.Ordinal) is > 0 and var comma ? Unique[..comma]
        : Unique;

    public static MaildirName Parse(string file)
    {
        var colon = FindFlags(file);
        var unique = colon < 0 ? file : file[..colon];
        var dot = unique.IndexOf('.', StringComparison.Ordinal);
        _ = long.TryParse(
            unique.AsSpan(0, Math.Max(dot, 0)), NumberStyles.None, CultureInfo.InvariantCulture, out var seconds);
        var flags = MessageAttributes.None;
        var loses = false;
        if (colon >= 0 && file.AsSpan(colon + 1).StartsWith(FlagsMark, StringComparison.Ordinal))
        {
            foreach (var letter in file.AsSpan(colon + 1 + FlagsMark.Length))
            {
                var flag = FlagOf(letter);
                flags |= flag;
                loses |= flag == MessageAttributes.None;
            }
        }

        return new MaildirName(unique, seconds, flags, loses);
    }

    /// <summary>
    /// Returns the names under which earlier versions may have imported the file. They included the fields, and also
    /// any flags that followed a substitute for the colon.
    /// </summary>
    public static IEnumerable<string> EarlierNames(string file)
    {
        var name = Parse(file);
        yield return name.Unique;
        if (name.Unique.Length < file.Length && file[name.Unique.Length] != ':')
        {
            yield return file;
            var mark = file.AsSpan(name.Unique.Length, 1 + FlagsMark.Length).ToString();
            for (var set = 0; set < 1 << SystemFlags.Length; set++)
            {
                yield return name.Unique + mark
                    + string.Concat(SystemFlags.Where((_, index) => (set & (1 << index)) != 0));
            }
        }
    }

    /// <summary>Returns the flag and keyword letters of a file name.</summary>
    public static string LettersOf(string file)
    {
        var colon = FindFlags(file);
        return colon >= 0 && file.AsSpan(colon + 1).StartsWith(FlagsMark, StringComparison.Ordinal)
            ? file[(colon + 1 + FlagsMark.Length)..] : "";
    }

    public static bool IsSystemFlag(char letter) => FlagOf(letter) != MessageAttributes.None;

    /// <summary>Orders by time, then by name, comparing digits numerically (M9 before M10).</summary>
    public int CompareTo(MaildirName other)
    {
        var order = Seconds.CompareTo(other.Seconds);
        return order != 0 ? order : Compare(Unique, other.Unique);
    }

    private static int Compare(ReadOnlySpan<char> left, ReadOnlySpan<char> right)
    {
        while (!left.IsEmpty && !right.IsEmpty)
        {
            var leftDigits = DigitsOf(left);
            var rightDigits = DigitsOf(right);

            // A longer run of digits is a larger number.
            var order = leftDigits.CompareTo(rightDigits);
            order = order != 0 && leftDigits > 0 && rightDigits > 0
                ? order
                : left[..Math.Max(leftDigits, 1)].SequenceCompareTo(right[..Math.Max(rightDigits, 1)]);
            if (order != 0)
            {
                return order;
            }

            left = left[Math.Max(leftDigits, 1)..];
            right = right[Math.Max(rightDigits, 1)..];
        }

        return left.Length.CompareTo(right.Length);
    }

    /// <summary>
    /// Returns the index of the separator before the flags, or -1 if there is none. A substitute for the colon counts
    /// only if nothing but flags follows it.
    /// </summary>
    private static int FindFlags(string file)
    {
        var colon = file.IndexOf(':', StringComparison.Ordinal);
        if (colon >= 0)
        {
            return colon;
        }

        var mark = file.LastIndexOf(FlagsMark, StringComparison.Ordinal);
        return mark > 0 && Colons.Contains(file[mark - 1])
            && !file.AsSpan(mark + FlagsMark.Length).ContainsAnyExcept(FlagLetters) ? mark - 1 : -1;
    }

    private static int DigitsOf(ReadOnlySpan<char> text)
    {
        var other = text.IndexOfAnyExceptInRange('0', '9');
        return other < 0 ? text.Length : other;
    }

    private static MessageAttributes FlagOf(char letter) => letter switch
    {
        'S' => MessageAttributes.Seen,
        'R' => MessageAttributes.Answered,
        'F' => MessageAttributes.Flagged,
        'T' => MessageAttributes.Deleted,
        'D' => MessageAttributes.Draft,
        _ => MessageAttributes.None,
    };
}
