using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Compares the German file, which is also the hosts' template, with the texts in the source.</summary>
public sealed partial class TranslationTests
{
    private const string Plain = @"""(?:[^""\\\n]|\\.)*""";
    private const string Hole = @"\{(?:[^{}""]|" + Plain + @")*\}";
    private const string Part = @"(?<part>\$""(?:[^""\\{\n]|\\.|" + Hole + @")*""|" + Plain + ")";
    private const string Joined = Part + @"(?:\s*\+\s*" + Part + ")*";

    private static readonly Dictionary<string, string> Sources =
        Repository.CodeUnder("src/").Concat(Repository.Components).ToDictionary(file => file, Repository.Read);

    private static readonly HashSet<string> Ids =
        [.. Id().Matches(Repository.Read("src/Actors/Translations/de.po")).Select(TextOf).Where(id => id.Length > 0)];

    [Fact]
    public void Every_marked_text_has_its_German() => Offences.None(
        from source in Sources
        let isForUsers = source.Key.Split('/') is [_, _, "Pages", var folder, _]
            && (folder is "Logins" or "Account" or "Mailbox" || Marked().IsMatch(source.Value))
        from match in Marked().Matches(source.Value)
            .Concat(Parameter().Matches(isForUsers ? ForAdministrators().Replace(source.Value, "") : ""))
        where !Ids.Contains(TextOf(match))
        select $"{source.Key}: {TextOf(match)}");

    /// <summary>A refusal is recognized by its wording, so a reworded one fails here.</summary>
    [Fact]
    public void No_German_text_is_stale()
    {
        HashSet<string> literals =
            [.. Sources.Values.SelectMany(code => Literal().Matches(code)).Select(match => Unnamed(TextOf(match)))];

        // A refusal may be composed of two literals, such as "No such {what}" and "folder".
        (string Before, string After)[] frames =
        [
            .. from text in literals
               where text.Length >= "No such {}".Length
               from hole in Placeholder().Matches(text)
               select (text[..hole.Index], text[(hole.Index + hole.Length)..]),
        ];
        Offences.None(Ids.Select(Unnamed).Where(id => !literals.Contains(id) && !literals.Contains($"{{}} {id}")
            && !frames.Any(frame => id.Length > frame.Before.Length + frame.After.Length
                && id.StartsWith(frame.Before, StringComparison.Ordinal)
                && id.EndsWith(frame.After, StringComparison.Ordinal)
                && literals.Contains(id[frame.Before.Length..^frame.After.Length]))));
    }

    private static string TextOf(Match match) =>
        string.Concat(match.Groups["part"].Captures.Select(part => part.Value.TrimStart('$')[1..^1]))
            .Replace("\\n", " ", StringComparison.Ordinal).Trim();

    private static string Unnamed(string text) => Placeholder().Replace(text, "{}");

    [GeneratedRegex(@"\nmsgid(?:_plural)?(?:\s" + Part + ")+")]
    private static partial Regex Id();

    [GeneratedRegex(@"(?:\bT\(|[lL]anguage\.(?:Text|Paragraph)\(|\bPlural\([^"",]+,)\s*" + Joined)]
    private static partial Regex Marked();

    [GeneratedRegex(@"\s(?:Title|Lead|Label|Hint|Submit|Button|Question|Busy|Back|Empty|EmptyHint|Otherwise|Text)="
        + @"(?!""@)" + Part)]
    private static partial Regex Parameter();

    [GeneratedRegex(@"(?ms)^( *)@if \([^\n|]*(?:Permission\.\w+(?:Tenant|Host)|IsHost|!IsUser|!= Role\.User).*?^\1\}")]
    private static partial Regex ForAdministrators();

    /// <summary>Tries every quote, because Razor nests literals inside attributes.</summary>
    [GeneratedRegex(@"(?=[$""])(?=" + Joined + ")")]
    private static partial Regex Literal();

    [GeneratedRegex(Hole)]
    private static partial Regex Placeholder();
}
