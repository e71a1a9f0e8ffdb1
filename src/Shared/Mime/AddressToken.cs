using System.Buffers;

namespace MailCluster.Shared.Mime;

internal enum AddressTokenKind
{
    Word,
    Quoted,
    Comment,

    /// <summary>One of &lt; &gt; , ; and the colon.</summary>
    Mark,
}

/// <summary>A token of an address field. A word is any run of other characters, including @ and dots.</summary>
/// <param name="Text">The token's text without the surrounding quotes or parentheses.</param>
internal readonly record struct AddressToken(AddressTokenKind Kind, string Text, bool FollowsSpace)
{
    private static readonly SearchValues<char> LiteralEnds = SearchValues.Create("[] <>,");

    /// <summary>
    /// Whether the token is a word with an @. An @ inside an encoded word does not count (RFC 2047 §5).
    /// </summary>
    public bool HasAt =>
        Kind == AddressTokenKind.Word && Text.Contains('@') && Text is not ['=', '?', .., '?', '='];

    public bool Is(char mark) => Kind == AddressTokenKind.Mark && Text[0] == mark;

    /// <summary>
    /// Splits a field into tokens and never fails. An unclosed quote is skipped, and an unclosed parenthesis becomes
    /// part of a word.
    /// </summary>
    public static List<AddressToken> Split(string field)
    {
        var tokens = new List<AddressToken>();

        // After an unclosed quote or parenthesis, later ones are not matched. This keeps the running time linear.
        var (hasQuotes, hasComments, followsSpace) = (true, true, false);
        for (var rest = field.AsSpan(); !rest.IsEmpty;)
        {
            var (first, length) = (rest[0], 1);
            if (first is ' ' or '\t')
            {
                followsSpace = true;
            }
            else if (first == '"' || (first == '(' && hasComments))
            {
                length = first == '(' || hasQuotes ? FieldText.EnclosedLength(rest) : 0;
                if (length > 0)
                {
                    var kind = first == '"' ? AddressTokenKind.Quoted : AddressTokenKind.Comment;
                    tokens.Add(new(kind, FieldText.Unescape(rest[1..(length - 1)]), followsSpace));
                    followsSpace = first == '(';
                }
                else
                {
                    (hasQuotes, hasComments, length) = first == '"' ? (false, hasComments, 1) : (hasQuotes, false, 0);
                }
            }
            else
            {
                var isMark = IsMark(first);
                length = isMark ? 1 : WordLength(rest, hasComments);
                var kind = isMark ? AddressTokenKind.Mark : AddressTokenKind.Word;
                tokens.Add(new(kind, rest[..length].ToString(), followsSpace));
                followsSpace = false;
            }

            rest = rest[length..];
        }

        return tokens;
    }

    private static bool IsMark(char character) => character is '<' or '>' or ',' or ';' or ':';

    private static int WordLength(ReadOnlySpan<char> text, bool hasComments)
    {
        var at = 0;
        while (at < text.Length && !IsMark(text[at]) && text[at] is not (' ' or '\t' or '"')
            && !(hasComments && text[at] == '('))
        {
            at += Math.Max(1, UnitLength(text[at..]));
        }

        return at;
    }

    /// <summary>
    /// Returns the length of the encoded word, domain literal or ISO-2022-JP text at the start, or 0. Commas and colons
    /// inside these are not separators.
    /// </summary>
    private static int UnitLength(ReadOnlySpan<char> text) => text switch
    {
        ['=', '?', ..] => EncodedWordLength(text),
        ['[', .. var rest] => rest.IndexOfAny(LiteralEnds) is > 0 and var end && rest[end] == ']' ? end + 2 : 0,
        _ => FieldText.ShiftedLength(text),
    };

    /// <summary>RFC 2047 §2: "=?" charset "?" encoding "?" encoded-text "?=".</summary>
    private static int EncodedWordLength(ReadOnlySpan<char> text) =>
        text[2..].IndexOfAny("? \t") is > 0 and var charset
        && text[(2 + charset)..] is ['?', 'b' or 'B' or 'q' or 'Q', '?', .. var rest]
        && rest.IndexOfAny("? \t") is >= 0 and var encoded && rest[encoded..].StartsWith("?=")
            ? charset + encoded + 7 : 0;
}
