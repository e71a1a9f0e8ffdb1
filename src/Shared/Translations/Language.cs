using System.Globalization;
using System.Text;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Shared.Translations;

/// <summary>
/// The texts of one language. The English text is the key, and is used if there is no translation. Values are passed in
/// the order of the English placeholders. Every result is plain text, which the caller must encode.
/// </summary>
internal sealed class Language
{
    /// <summary>Its translation supplies the separators, because the program has no culture data.</summary>
    public const string SampleNumber = "1,234.5";

    private const int LineLengthMax = 76;
    private const int SentencesMax = 20;

    /// <summary>A longer message quotes a user's text. Trying each run of its sentences would be costly.</summary>
    private const int SplitLengthMax = 2000;

    /// <summary>A msgid with less text around its placeholders could match another message by chance.</summary>
    private const int PatternLengthMin = 13;

    private readonly Dictionary<string, Translation> _texts = [];
    private readonly (string Id, string[] Parts)[] _patterns;

    /// <param name="translations">A later entry replaces an earlier one.</param>
    public Language(string tag, IEnumerable<Translation> translations)
    {
        Tag = tag;
        foreach (var translation in translations)
        {
            _texts[translation.Id] = translation;
        }

        _patterns =
        [
            .. _texts.Keys.Select(static id => (Id: id, Parts: Placeholders.Around(id)))
                .Where(static pattern => pattern.Parts.Length > 1
                    && pattern.Parts.Sum(static part => part.Length) >= PatternLengthMin)
                .OrderByDescending(static pattern => pattern.Parts.Sum(static part => part.Length)),
        ];
    }

    public static Language English { get; } = new("en", []);

    /// <summary>The tag of RFC 5646, such as "de" or "pt-BR".</summary>
    public string Tag { get; }

    /// <summary>The name of the language in that language.</summary>
    public string Name => Tag == English.Tag || _texts.ContainsKey("English") ? Text("English") : Tag;

    /// <summary>Converts "pt_br" to "pt-BR". Returns null if the text is no language tag.</summary>
    public static string? TagOf(string? text) => text?.Trim().ToLowerInvariant().Split('-', '_')
        is [{ Length: 2 or 3 }, ..] and { Length: <= 4 } parts
        && parts.All(static part => part.Length is >= 2 and <= 8 && part.All(char.IsAsciiLetterOrDigit))
        ? string.Join('-', parts.Select(static (part, index) =>
            (index, part.Length) switch
            {
                (not 0, 2) => part.ToUpperInvariant(),
                (not 0, 4) => char.ToUpperInvariant(part[0]) + part[1..],
                _ => part,
            }))
        : null;

    public string Text(string english, params object?[] values)
    {
        var text = Find(english)?.Forms[0] ?? english;
        return values is [] ? text : Placeholders.Fill(text, Placeholders.Of(english), values);
    }

    /// <param name="values">The values of the placeholders other than {count}.</param>
    public string Plural(long count, string one, string many, params object?[] values) => Placeholders.Fill(
        Find(one) is { } found ? found.Forms[Math.Min(found.Rule.FormOf(count), found.Forms.Length - 1)]
            : count == 1 ? one : many,
        [Translation.Count, .. Placeholders.Of(many).Except([Translation.Count])], [Number(count), .. values]);

    /// <summary>Like <see cref="Text"/>, but wraps the lines for a mail, unless the text has line ends.</summary>
    public string Paragraph(string english, params object?[] values)
    {
        var text = Text(english, values);
        if (text.Contains('\n', StringComparison.Ordinal))
        {
            return text;
        }

        var (lines, column) = (new StringBuilder(), 0);
        foreach (var word in text.Split(' '))
        {
            var gap = column == 0 ? "" : column + word.Length < LineLengthMax ? " " : "\n";
            column = word.Length + (gap == " " ? column + 1 : 0);
            _ = lines.Append(gap).Append(word);
        }

        return lines.ToString();
    }

    /// <summary>
    /// Translates finished English sentences, such as a refusal that the API returns too. Their values are recovered by
    /// matching the msgids. Only a value named {reason} is translated as well. Unknown sentences stay English.
    /// </summary>
    public string Message(string english)
    {
        if (_texts.Count == 0)
        {
            return english;
        }

        if (english.Length > SplitLengthMax)
        {
            return Recognize(english, isStrict: false) ?? english;
        }

        var pieces = english.Split(". ", SentencesMax);
        string[] sentences = [.. pieces[..^1].Select(static piece => $"{piece}."), pieces[^1]];
        List<string> done = [];
        for (int start = 0, end; start < sentences.Length; start = end)
        {
            // The longest known run of sentences wins.
            string? known;
            end = sentences.Length;
            while ((known = Recognize(string.Join(' ', sentences[start..end]), isStrict: true)) is null
                && end > start + 1)
            {
                end--;
            }

            // The full stop may be part of a value, as in "Dr. Lee". A single word after it is no sentence of ours.
            known = start > 0 && !sentences[start].Contains(' ', StringComparison.Ordinal) ? null : known;
            if (known is null && Recognize(english, isStrict: false) is { } whole)
            {
                return whole;
            }

            done.Add(known ?? string.Join(' ', sentences[start..end]));
        }

        return string.Join(' ', done);
    }

    public string Number(long value) => WithSeparators(value.ToString("N0", CultureInfo.InvariantCulture));

    public string Size(long bytes) =>
        bytes < 1024 ? Text("{number} bytes", bytes) : WithSeparators(StorageText.Size(bytes));

    /// <summary>Writes the day in UTC.</summary>
    public string Date(DateTimeOffset time) => Text(
        "{year}-{month}-{day}",
        [.. time.ToUniversalTime().ToString("yyyy MM dd", CultureInfo.InvariantCulture).Split(' ')]);

    private Translation? Find(string english) => _texts.Count == 0 ? null : _texts.GetValueOrDefault(
        english.Contains('\n', StringComparison.Ordinal) ? Translation.OneLine(english) : english);

    /// <param name="isStrict">True if no value may reach into the next sentence.</param>
    private string? Recognize(string english, bool isStrict)
    {
        if (_texts.TryGetValue(english, out var exact))
        {
            return exact.Forms[0];
        }

        foreach (var (id, parts) in _patterns)
        {
            if (Placeholders.Match(parts, english) is { } values
                && !(isStrict && values.Any(static value => value.Contains(". ", StringComparison.Ordinal)))
                && Placeholders.Of(id).Zip(values).All(static x => x is not ("{number}", [< '0' or > '9', ..])))
            {
                return Text(id, [.. Placeholders.Of(id).Zip(values, (name, x) => name == "{reason}" ? Text(x) : x)]);
            }
        }

        return null;
    }

    private string WithSeparators(string number)
    {
        var sample = Text(SampleNumber);
        return string.Concat(number.Select(c => c == ',' ? sample[1..^5] : c == '.' ? sample[^2..^1] : $"{c}"));
    }
}
