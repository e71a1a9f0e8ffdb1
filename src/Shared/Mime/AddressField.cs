using System.Runtime.InteropServices;
using System.Text;

namespace MailCluster.Shared.Mime;

/// <summary>An address in the four parts that ENVELOPE has for it (RFC 9051 §7.5.2).</summary>
/// <param name="Mailbox">The local part, or the name of a group. Null at the end of a group.</param>
/// <param name="Host">Empty if the sender wrote none. Null at the start and at the end of a group.</param>
internal sealed record WrittenAddress(string? Name, string? Route, string? Mailbox, string? Host);

/// <summary>
/// Splits an address list (RFC 5322 §3.4, §4.4) without validating or decoding it. MimeKit's parser drops addresses
/// that it finds invalid and rewrites the others, but a mail client has to show what the sender wrote.
/// </summary>
internal sealed class AddressField
{
    private static readonly WrittenAddress GroupEnd = new(null, null, null, null);

    private readonly List<AddressToken> _tokens;
    private readonly List<WrittenAddress> _addresses = [];

    /// <summary>
    /// For each token, whether only a display name lies between it and the next opening angle bracket.
    /// </summary>
    private readonly bool[] _leadsToBracket;

    /// <summary>The first token that is not part of an address yet.</summary>
    private int _start;
    private bool _isInGroup;
    private bool _followsBracket;

    private AddressField(string field)
    {
        _tokens = AddressToken.Split(field);
        _leadsToBracket = new bool[_tokens.Count + 1];
        for (var at = _tokens.Count - 1; at >= 0; at--)
        {
            var token = _tokens[at];
            _leadsToBracket[at] = token.Is('<') || (_leadsToBracket[at + 1] && !token.HasAt && !token.Is(';'));
        }
    }

    /// <param name="field">The unfolded value.</param>
    public static List<WrittenAddress> Parse(string field) => new AddressField(field).Read();

    private List<WrittenAddress> Read()
    {
        var lastSemicolon = _tokens.FindLastIndex(static token => token.Is(';'));
        for (var at = 0; at < _tokens.Count; at++)
        {
            var token = _tokens[at];
            if (token.Is('<'))
            {
                at = AddBracketed(at);
            }
            else if (token.Is(':') && !_isInGroup && (at < lastSemicolon || !IsColonOfName(at)))
            {
                _addresses.Add(new(null, null, Phrase(Range(_start, at)) ?? "", null));
                (_start, _isInGroup, _followsBracket) = (at + 1, true, false);
            }
            else if (token.Is(';') || (token.Is(',') && !IsCommaOfName(at)))
            {
                AddBare(Range(_start, at));
                (_start, _followsBracket) = (at + 1, false);
                EndGroup(token.Is(';'));
            }
        }

        AddBare(Range(_start, _tokens.Count));
        EndGroup(isEnd: true);
        return _addresses;
    }

    private void EndGroup(bool isEnd)
    {
        if (isEnd && _isInGroup)
        {
            _addresses.Add(GroupEnd);
            _isInGroup = false;
        }
    }

    private ReadOnlySpan<AddressToken> Range(int start, int end) => CollectionsMarshal.AsSpan(_tokens)[start..end];

    /// <summary>Whether the colon is part of a display name, as in "Radio 10:30 &lt;a@b&gt;".</summary>
    private bool IsColonOfName(int at) =>
        _leadsToBracket[at] && !_tokens[at + 1].FollowsSpace && !_tokens[at + 1].Is('<');

    /// <summary>
    /// Whether the comma is part of a display name, as in "Smith, John &lt;a@b&gt;". A single word in lower case, such
    /// as "root", is treated as a local address instead.
    /// </summary>
    private bool IsCommaOfName(int at) =>
        at > _start && !_followsBracket && _leadsToBracket[_start] && !_tokens[at + 1].Is('<')
        && (_tokens[_start].Kind != AddressTokenKind.Word || !char.IsAsciiLetterLower(_tokens[_start].Text[0])
            || (at > _start + 1 && _tokens[_start + 1].Kind == AddressTokenKind.Word));

    /// <summary>Adds "name &lt;address&gt;" and returns the index of its last token.</summary>
    private int AddBracketed(int open)
    {
        var name = Phrase(Range(_start, open));
        var first = Skip(open, static token => token.Is('<'));
        var end = Skip(first, static token => !token.Is('<') && !token.Is('>'));
        if (end == _tokens.Count || _tokens[end].Is('<'))
        {
            end = Skip(first, static token => token.Kind != AddressTokenKind.Mark);
        }

        string? route = null;
        var colon = Skip(first, static token => token.Kind != AddressTokenKind.Mark || token.Is(','), end);
        if (colon < end && _tokens[colon].Is(':') && _tokens[first].Text.StartsWith('@'))
        {
            (route, first) = (Joined(Range(first, colon)), colon + 1);
        }

        // Some senders put several addresses between one pair of brackets.
        for (var at = first; at < end; at++)
        {
            if (at > first && _tokens[at - 1].HasAt && (_tokens[at].Is(',') || _tokens[at].Is(';')))
            {
                Add(name, route, Range(first, at));
                (name, route, first) = (null, null, at + 1);
            }
        }

        if (first < end || !(_tokens[first - 1].Is(',') || _tokens[first - 1].Is(';')))
        {
            Add(name, route, Range(first, end));
        }

        (_start, _followsBracket) = (Skip(end, static token => token.Is('>')), true);
        return _start - 1;
    }

    private int Skip(int at, Func<AddressToken, bool> isSkipped, int end = int.MaxValue)
    {
        while (at < Math.Min(end, _tokens.Count) && isSkipped(_tokens[at]))
        {
            at++;
        }

        return at;
    }

    /// <summary>Adds the text between two separators that has no angle brackets.</summary>
    private void AddBare(ReadOnlySpan<AddressToken> tokens)
    {
        var (named, words, last) = (0, 0, -1);
        for (var at = 0; at < tokens.Length;)
        {
            var end = EndOfWord(tokens, at, out var hasAt);
            if (hasAt)
            {
                // "address (name)" is the legacy form from RFC 822.
                end += end < tokens.Length && tokens[end].Kind == AddressTokenKind.Comment ? 1 : 0;
                var comment = tokens[end - 1].Kind == AddressTokenKind.Comment ? tokens[(end - 1)..end] : [];
                Add(Phrase(tokens[named..at]) ?? Phrase(comment), null, tokens[at..end]);
                (named, _followsBracket) = (end, true);
            }
            else if (tokens[at].Kind != AddressTokenKind.Comment)
            {
                (words, last) = (words + 1, at);
            }

            at = end;
        }

        if (_followsBracket && _addresses[^1].Name is null)
        {
            _addresses[^1] = _addresses[^1] with { Name = Phrase(tokens[named..]) };
        }
        else if (words == 1 && !_followsBracket && tokens[last].Kind == AddressTokenKind.Word
            && Ascii.IsValid(tokens[last].Text) && !tokens[last].Text.StartsWith("=?", StringComparison.Ordinal))
        {
            Add(tokens[^1].Kind == AddressTokenKind.Comment ? Phrase(tokens[^1..]) : null, null, tokens);
        }
        else if (last >= named && Phrase(tokens[named..]) is { } name)
        {
            _addresses.Add(new(name, null, "", ""));
        }
    }

    /// <summary>White space and comments around an @ or a dot do not end an address (RFC 5322 §4.4).</summary>
    private static int EndOfWord(ReadOnlySpan<AddressToken> tokens, int start, out bool hasAt)
    {
        hasAt = tokens[start].HasAt;
        var last = start;
        for (var at = start + 1; at < tokens.Length && tokens[start].Kind != AddressTokenKind.Comment; at++)
        {
            var (before, next) = (tokens[last].Text, tokens[at]);
            if (next.Kind == AddressTokenKind.Comment)
            {
                continue;
            }

            if ((next.FollowsSpace || at > last + 1) && next.Text is not ['@' or '.', ..]
                && before is not ("." or [.., '@']) && !(before is [.., '.'] && hasAt && !next.HasAt))
            {
                break;
            }

            (last, hasAt) = (at, hasAt || next.HasAt);
        }

        return last + 1;
    }

    private void Add(string? name, string? route, ReadOnlySpan<AddressToken> tokens)
    {
        var last = tokens.Length - 1;
        while (last >= 0 && !tokens[last].HasAt)
        {
            last--;
        }

        var address = Joined(tokens);
        var at = last < 0 ? -1 : Joined(tokens[..(last + 1)]).LastIndexOf('@');
        _addresses.Add(at < 0 ? new(name, route, address, "") : new(name, route, address[..at], address[(at + 1)..]));
    }

    /// <summary>Returns an address without its quotes and comments.</summary>
    private static string Joined(ReadOnlySpan<AddressToken> tokens)
    {
        var text = new StringBuilder();
        foreach (var token in tokens)
        {
            if (token.Kind != AddressTokenKind.Comment)
            {
                var isSpaced = token.FollowsSpace && text.Length > 0 && text[^1] is not ('.' or '@' or ',')
                    && token.Text is not ['.' or '@' or ',', ..];
                text.Append(isSpaced ? " " : "").Append(token.Text);
            }
        }

        return text.ToString();
    }

    /// <summary>Returns a display name without its quotes, or null. Comments count if there is nothing else.</summary>
    private static string? Phrase(ReadOnlySpan<AddressToken> tokens)
    {
        var (words, comments) = (new StringBuilder(), new StringBuilder());
        foreach (var token in tokens)
        {
            var text = token.Kind == AddressTokenKind.Comment ? comments : words;
            text.Append(token.FollowsSpace && text.Length > 0 ? " " : "").Append(token.Text);
        }

        return words.Length > 0 ? words.ToString() : comments.Length > 0 ? comments.ToString() : null;
    }
}
