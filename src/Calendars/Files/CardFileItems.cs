using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Content;

namespace MailCluster.Calendars.Files;

/// <summary>
/// Turns the cards of a file into address object resources. A vCard 2.1 becomes a 3.0 (RFC 2426 §5) line by line,
/// because a vCard library would drop the properties that it does not know.
/// </summary>
internal static class CardFileItems
{
    public static IEnumerable<FileItem> Read(FileSections file, LineCleaner cleaner)
    {
        var digests = new Dictionary<string, (string Digest, int Line)>();
        foreach (var section in file.All.Where(static section => section.Name == "VCARD"))
        {
            var card = Upgrade(cleaner.Clean(section.Parse(), out var problem));
            var name = NameOf(card);
            var item = new FileItem(ContentProblem.Excerpt(name ?? "A card without a name"), section.Line);
            if ((section.Problem ?? problem) is { } broken)
            {
                yield return item with { Problem = broken };
                continue;
            }

            var digest = LineCleaner.Digest(card);
            Complete(card, name, digest);
            var (data, uid) = (card.ToBytes(), card.Text("UID")!);
            if (!AddressCard.TryParse(data, out _, out var invalid))
            {
                yield return item with { Problem = invalid.Message };
            }
            else if (digests.TryAdd(uid, (digest, section.Line)))
            {
                yield return item with { Data = data, Index = new ItemIndex(uid, "VCARD") };
            }
            else if (digests[uid] is var first && first.Digest != digest)
            {
                yield return item with { Problem = $"The card in line {first.Line} has the same UID." };
            }
        }
    }

    /// <summary>Returns a clean card as version 3.0 or 4.0, with the required properties.</summary>
    /// <param name="storedUid">The UID of the card that is replaced. A card without a UID gets it.</param>
    public static Component Storable(Component clean, string? storedUid)
    {
        var card = Upgrade(clean);
        if (storedUid is not null && string.IsNullOrWhiteSpace(card.Text("UID")))
        {
            card.Set(ContentLine.CreateText("UID", storedUid));
        }

        Complete(card, NameOf(card), LineCleaner.Digest(card));
        return card;
    }

    public static string? NameOf(Component card)
    {
        var parts = card.Line("N")?.Value.Split(';') ?? [];
        string?[] candidates =
        [
            card.Text("FN"),
            ContentLine.Unescape(string.Join(' ', ((int[])[3, 1, 2, 0, 4]).Select(parts.ElementAtOrDefault)
                .Where(static part => !string.IsNullOrWhiteSpace(part)))),
            card.Text("ORG")?.Trim(';'), card.Text("EMAIL"), card.Text("TEL"),
        ];
        return Array.Find(candidates, static text => !string.IsNullOrWhiteSpace(text));
    }

    /// <summary>Adds the properties that CardDAV and its clients require (RFC 6352 §5.1, RFC 2426 §1).</summary>
    private static void Complete(Component card, string? name, string digest)
    {
        if (string.IsNullOrWhiteSpace(card.Text("UID")))
        {
            card.Set("UID", card.Line("X-ABUID")?.Value is { Length: > 0 } apple ? apple : digest);
        }

        if (card.Line("FN") is null)
        {
            card.Set(ContentLine.CreateText("FN", name ?? ""));
        }

        if (card.Has("VERSION", "3.0") && card.Line("N") is null)
        {
            card.Add("N", ";;;;");
        }
    }

    private static Component Upgrade(Component card)
    {
        if (card.Line("VERSION") is not null && !card.Has("VERSION", "2.1"))
        {
            return card;
        }

        var upgraded = new Component("VCARD").Add("VERSION", "3.0");
        foreach (var line in card.Lines.Where(static line => line.Name != "VERSION"))
        {
            upgraded.Add(card.Line("VERSION") is null ? line : Upgrade(line));
        }

        return upgraded;
    }

    private static ContentLine Upgrade(ContentLine line)
    {
        var isBinary = line.Parameters.Any(static parameter => LineCleaner.IsEncoding(parameter, "BASE64"));
        var value = line.Name switch
        {
            _ when isBinary => string.Concat(line.Value.Where(static each => !char.IsWhiteSpace(each))),
            "N" or "ADR" or "ORG" => Escape(line.Value, ","),
            "FN" or "NOTE" or "TITLE" or "ROLE" or "LABEL" or "MAILER" => Escape(line.Value, ",;"),
            "GEO" => line.Value.Replace(',', ';'),
            _ => line.Value,
        };
        var parameters = LineCleaner.Plain(line.Parameters).Where(static each => !LineCleaner.IsEncoding(each, "8BIT"));
        return LineCleaner.Rewrite(line, value, parameters.Select(static parameter => parameter switch
        {
            _ when LineCleaner.IsEncoding(parameter, "BASE64") => new ContentParameter("ENCODING", "b"),
            { Name: "VALUE" } when parameter.Raw.Equals("URL", StringComparison.OrdinalIgnoreCase) =>
                parameter with { Raw = "uri" },
            _ => parameter,
        }));
    }

    /// <summary>vCard 2.1 escapes only semicolons. "\n" is kept, because decoded line breaks have that form.</summary>
    public static string Escape(string value, string special)
    {
        var text = new StringBuilder(value.Length);
        for (var at = 0; at < value.Length; at++)
        {
            if (value.AsSpan(at) is ['\\', ';' or ',' or 'n' or '\\', ..])
            {
                text.Append(value[at++]);
            }
            else if (value[at] == '\\' || special.Contains(value[at], StringComparison.Ordinal))
            {
                text.Append('\\');
            }

            text.Append(value[at]);
        }

        return text.ToString();
    }
}
