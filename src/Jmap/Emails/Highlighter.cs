using System.Text;
using MailCluster.Shared.Text;

namespace MailCluster.Jmap.Emails;

/// <summary>Marks the words of a search in a text, as HTML (RFC 8621 §5). It matches as Email/query does.</summary>
internal sealed class Highlighter(IEnumerable<string> words)
{
    private const int PreviewOctetsMax = 255;

    /// <summary>The characters of a preview before the first match. Each takes at most five bytes.</summary>
    private const int LeadMax = 32;

    /// <summary>Further words are not marked, because each one is searched for in every text.</summary>
    private const int WordsMax = 32;

    private const string Open = "<mark>";
    private const string Close = "</mark>";

    private readonly string[] _words =
        [.. words.Select(Normalize).Where(static word => word.Length > 0).Distinct().Take(WordsMax)];

    public bool HasWords => _words.Length > 0;

    /// <summary>Returns the whole text, or null if it has no match.</summary>
    public string? MarkAll(string text)
    {
        text = FindFirst(text) is null ? Normalize(text) : text;
        return FindFirst(text) is null ? null : Mark(text, 0, int.MaxValue);
    }

    /// <summary>Returns the section around the first match, or null if there is none.</summary>
    public string? MarkSection(string text)
    {
        text = Normalize(text);
        if (FindFirst(text) is not { } first)
        {
            return null;
        }

        var start = first <= LeadMax ? 0
            : text.IndexOf(' ', first - LeadMax, LeadMax) is >= 0 and var at ? at + 1 : first;
        return Mark(text, start, PreviewOctetsMax);
    }

    private static string Normalize(string text) => HeaderReader.Compose(UnwrappedText.Of(text).Trim());

    private int? FindFirst(string text) =>
        _words.Min(word => text.IndexOf(word, StringComparison.OrdinalIgnoreCase) is >= 0 and var at ? at : (int?)null);

    private string Mark(string text, int at, int room)
    {
        var (html, matchEnd, isOpen) = (new StringBuilder(), 0, false);
        foreach (var letter in text.AsSpan(at).EnumerateRunes())
        {
            foreach (var word in _words)
            {
                var isMatch = text.AsSpan(at).StartsWith(word, StringComparison.OrdinalIgnoreCase);
                matchEnd = isMatch ? Math.Max(matchEnd, at + word.Length) : matchEnd;
            }

            var isMarked = at < matchEnd;
            var piece = (isMarked == isOpen ? "" : isMarked ? Open : Close)
                + letter.Value switch { '&' => "&amp;", '<' => "&lt;", '>' => "&gt;", _ => letter.ToString() };
            room -= Encoding.UTF8.GetByteCount(piece);
            if (room < (isMarked ? Close.Length : 0))
            {
                break;
            }

            html.Append(piece);
            (at, isOpen) = (at + letter.Utf16SequenceLength, isMarked);
        }

        return html.Append(isOpen ? Close : "").ToString();
    }
}
