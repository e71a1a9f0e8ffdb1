using System.Text;

namespace MailCluster.Shared.Text;

/// <summary>Undoes the wrapping of lines, so that a phrase can be found wherever it was broken.</summary>
internal static class UnwrappedText
{
    /// <summary>Replaces each run of white space, and the quote marks that begin a line, with one space.</summary>
    public static string Of(string text)
    {
        var result = new StringBuilder(text.Length);
        var isAtLineStart = false;
        var isInGap = false;
        foreach (var letter in text)
        {
            var isGap = char.IsWhiteSpace(letter) || (isAtLineStart && letter == '>');
            if (!isGap || !isInGap)
            {
                result.Append(isGap ? ' ' : letter);
            }

            isInGap = isGap;
            isAtLineStart = isGap && (isAtLineStart || letter == '\n');
        }

        return result.ToString();
    }
}
