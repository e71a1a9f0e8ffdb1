using System.Globalization;
using System.Text.RegularExpressions;

namespace MailCluster.Import.Verification;

/// <summary>Reads the flags in the file names of one Maildir folder (maildir(5)).</summary>
internal sealed partial class MaildirFlags
{
    private readonly Dictionary<char, string> _names = new()
    {
        ['D'] = "\\Draft", ['F'] = "\\Flagged", ['P'] = "$Forwarded", ['R'] = "\\Answered", ['S'] = "\\Seen",
        ['T'] = "\\Deleted",
    };

    private readonly ILookup<string, string> _further;

    /// <param name="keywords">The lines of dovecot-keywords.</param>
    /// <param name="details">The lines of the file that "mailcluster export" adds to a folder.</param>
    public MaildirFlags(IEnumerable<string> keywords, IEnumerable<string> details)
    {
        foreach (var words in keywords.Select(static line => line.Split(' ', 2)))
        {
            if (words is [var text, var name] && byte.TryParse(text, CultureInfo.InvariantCulture, out var index))
            {
                _names[(char)('a' + index)] = name;
            }
        }

        _further = details.Select(static line => line.Split(' ')).Where(static words => words is ["keywords", _, ..])
            .SelectMany(static words => words[2..], static (words, keyword) => (File: words[1], keyword))
            .ToLookup(static each => each.File, static each => each.keyword);
    }

    /// <summary>True once a file name has had a letter that stands for nothing.</summary>
    public bool HasUnknownLetters { get; private set; }

    public static string WithoutFlags(string file) => file[..^Ending().Match(file).Length];

    public string Of(string file)
    {
        var ending = Ending().Match(file);
        var letters = ending.Groups["letters"].Value;
        HasUnknownLetters |= !letters.All(_names.ContainsKey);
        return InventoryMessage.FlagsOf(letters.Where(_names.ContainsKey).Select(letter => _names[letter])
            .Concat(_further[file[..^ending.Length]]));
    }

    /// <summary>A copy that was made on Windows has another character in place of the colon.</summary>
    [GeneratedRegex(@":(2,(?<letters>.*)|.*)$|[-;!_\uF03A]2,(?<letters>[DFPRSTa-z]*)$")]
    private static partial Regex Ending();
}
