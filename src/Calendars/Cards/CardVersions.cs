using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Files;

namespace MailCluster.Calendars.Cards;

/// <summary>
/// Converts a card between vCard 3.0 and 4.0 (RFC 6352 §5.1.1, RFC 6350 Appendix A). It works line by line, because a
/// vCard library would drop the properties that it does not know. Where 3.0 lacks a feature, Apple's extension is
/// used. Other properties that only one version defines stay as they are, so that they survive an edit.
/// </summary>
internal static partial class CardVersions
{
    private const string AppleKind = "X-ADDRESSBOOKSERVER-KIND", AppleMember = "X-ADDRESSBOOKSERVER-MEMBER";
    private const string AppleAnniversary = "_$!<Anniversary>!$_", OmitYear = "X-APPLE-OMIT-YEAR", NoYear = "1604";

    /// <summary>Returns the card itself if it has this version already.</summary>
    public static Component InVersion(this AddressCard card, string version)
    {
        if (card.Version == version)
        {
            return card.Root;
        }

        var cleaner = new LineCleaner(null);
        var lines = card.Root.Lines.Where(line => line.Name != "VERSION").Select(line => cleaner.Clean(line) ?? line)
            .ToList();
        var result = new Component("VCARD").Add("VERSION", version);
        foreach (var line in version == "3.0" ? To3(lines) : To4(lines))
        {
            result.Add(line);
        }

        if (result.Line("FN") is null)
        {
            result.Add(ContentLine.CreateText("FN", CardFileItems.NameOf(result) ?? ""));
        }

        // Apple's Contacts shows the name of a group from N.
        return version == "3.0" && result.Line("N") is null
            ? result.Add("N", result.Has(AppleKind, "group") ? $"{result.Line("FN")!.Value};;;;" : ";;;;")
            : result;
    }

    private static IEnumerable<ContentLine> To3(List<ContentLine> lines)
    {
        var preferred = lines.Where(line => Rank(line) is not null).GroupBy(line => line.Name)
            .Select(same => same.MinBy(Rank)!).ToHashSet();
        var (groups, seen) = (lines.Select(line => line.Group?.ToUpperInvariant()).ToHashSet(), new HashSet<string>());
        var number = 0;

        // Version 3.0 has these once, and 4.0 may have them in several languages.
        foreach (var line in lines.Where(line => line.Name is not ("N" or "FN" or "BDAY") || seen.Add(line.Name)))
        {
            var edit = new LineEdit(line);
            edit.Remove("PREF");
            if (preferred.Contains(line))
            {
                edit.Types.Add("pref");
            }

            if (line.Name == "ANNIVERSARY" && Date().IsMatch(line.Value))
            {
                do
                {
                    edit.Group = $"item{++number}";
                }
                while (groups.Contains(edit.Group.ToUpperInvariant()));
                edit.Name = "X-ABDATE";
            }

            var label = line.Name == "ADR" ? edit.Remove("LABEL") : null;
            Downgrade(edit);
            yield return edit.ToLine();
            if (edit.Group != line.Group)
            {
                yield return ContentLine.Create($"{edit.Group}.X-ABLabel", AppleAnniversary);
            }
            else if (label is not null)
            {
                var text = ContentLine.Escape(label.Replace("\\n", "\n", StringComparison.OrdinalIgnoreCase));
                yield return ContentLine.Create("LABEL", text, edit.ToLine().Parameters.Where(p => p.Name == "TYPE"));
            }
        }

        static int? Rank(ContentLine line) =>
            int.TryParse(line.Parameter("PREF"), CultureInfo.InvariantCulture, out var rank) ? rank : null;
    }

    private static void Downgrade(LineEdit line)
    {
        var isText = line.Has("VALUE", "text");
        switch (line.Name)
        {
            case "KIND" when line.Value.Equals("org", StringComparison.OrdinalIgnoreCase):
                (line.Name, line.Value) = ("X-ABSHOWAS", "COMPANY");
                break;
            case "KIND" or "MEMBER":
                line.Name = line.Name == "KIND" ? AppleKind : AppleMember;
                break;
            case "FN" or "NOTE" or "TITLE" or "ROLE":
                line.Value = CardFileItems.Escape(string.Join(@"\\", line.Value.Split(@"\\")
                    .Select(part => part.Replace(@"\N", @"\n", StringComparison.Ordinal))), ",;");
                break;
            case "TEL" when line.Value.StartsWith("tel:", StringComparison.OrdinalIgnoreCase):
                line.Remove("VALUE");
                line.Value = line.Value["tel:".Length..];
                break;
            case "GEO" when Position().Match(line.Value) is { Success: true } position:
                line.Remove("VALUE");
                line.Value = $"{position.Groups[1]};{position.Groups[2]}";
                break;
            case "TZ" when Offset().Match(line.Value) is { Success: true } offset:
                line.Remove("VALUE");
                line.Value = $"{offset.Groups[1]}:{offset.Groups[2].Value.PadRight(2, '0')}";
                break;
            case "TZ":
                line.Set("VALUE", "text");
                break;
            case "BDAY" or "X-ABDATE" when !isText && Date().Match(line.Value) is { Success: true } date:
                var hasYear = date.Groups[1].Value != "-";
                line.Remove("VALUE");
                line.Set(OmitYear, hasYear ? line.Remove(OmitYear) : NoYear);
                line.Value = $"{(hasYear ? date.Groups[1].Value : NoYear)}-{date.Groups[2]}-{date.Groups[3]}"
                    + Time().Replace(date.Groups[4].Value, "T$1:$2:$3");
                break;
            case "PHOTO" or "LOGO" or "SOUND" or "KEY" when !isText:
                var data = DataUri().Match(line.Value);
                var type = line.Remove("MEDIATYPE") ?? data.Groups[1].Value;
                line.Types.AddRange(type.Split('/').Skip(1).Select(subtype => subtype.ToUpperInvariant()));

                // Some clients write the inline form of 3.0 into a card of 4.0.
                var isInline = data.Success || line.Has("ENCODING", "b") || line.Has("ENCODING", "BASE64");
                line.Set("VALUE", isInline ? null : "uri");
                line.Set("ENCODING", isInline ? "b" : line.Remove("ENCODING"));
                line.Value = line.Value[data.Length..];
                break;
        }
    }

    private static IEnumerable<ContentLine> To4(List<ContentLine> lines)
    {
        var dated = lines.Where(line => line.Name == "X-ABDATE").Select(line => line.Group).ToHashSet();
        var anniversary = lines.Exists(line => line.Name == "ANNIVERSARY") ? null : lines.Find(line =>
            line is { Name: "X-ABLABEL", Value: AppleAnniversary, Group: { } group } && dated.Contains(group));
        var hasKind = lines.Exists(line => line.Name is "KIND" or AppleKind);
        var edits = lines.Where(line => line != anniversary).Select(line => new LineEdit(line)).ToList();
        var addresses = edits.Where(line => line.Name == "ADR").GroupBy(line => line.Place)
            .ToDictionary(same => same.Key, same => new Queue<LineEdit>(same));
        foreach (var line in edits)
        {
            if (line.Types.RemoveAll(type => type.Equals("pref", StringComparison.OrdinalIgnoreCase)) > 0)
            {
                line.Set("PREF", "1");
            }

            if (line.Name == "X-ABDATE" && anniversary is not null && line.Group == anniversary.Group)
            {
                (line.Group, line.Name, anniversary) = (null, "ANNIVERSARY", null);
            }
            else if (line.Name == "X-ABSHOWAS" && line.Value == "COMPANY" && !hasKind)
            {
                (line.Name, line.Value) = ("KIND", "org");
            }
            else if (line.Name == "LABEL")
            {
                // A label becomes a parameter of its address, or of an empty one (RFC 6350 §6.3.1).
                var address = addresses.GetValueOrDefault(line.Place) is { Count: > 0 } same ? same.Dequeue() : line;
                address.Set("LABEL", ContentLine.Unescape(line.Value));
                (line.Name, line.Value) = (address == line ? "ADR" : "", ";;;;;;");
            }

            Upgrade(line);
        }

        return edits.Where(line => line.Name.Length > 0).Select(line => line.ToLine());
    }

    private static void Upgrade(LineEdit line)
    {
        switch (line.Name)
        {
            case AppleKind or AppleMember:
                line.Name = line.Name == AppleKind ? "KIND" : "MEMBER";
                break;
            case "URL":
                line.Value = line.Value.Replace("\\:", ":", StringComparison.Ordinal);
                break;
            case "GEO" when Position().Match(line.Value) is { Success: true } position:
                line.Value = $"geo:{position.Groups[1]},{position.Groups[2]}";
                break;
            case "TZ" when Offset().Match(line.Value) is { Success: true } offset:
                line.Set("VALUE", "utc-offset");
                line.Value = $"{offset.Groups[1]}{offset.Groups[2]}";
                break;
            case "BDAY" or "ANNIVERSARY" or "REV" when Date().Match(line.Value) is { Success: true } date:
                // iOS writes the year 1604 without its parameter too.
                var (year, time) = (date.Groups[1].Value, date.Groups[4].Value);
                var hasYear = year != line.Remove(OmitYear) && year is not (NoYear or "-");
                line.Remove("VALUE");
                line.Value = $"{(hasYear ? year : "--")}{date.Groups[2]}{date.Groups[3]}" + (time.Length > 0
                    ? Fraction().Replace(time, "").Replace(":", "", StringComparison.Ordinal)
                    : line.Name == "REV" ? "T000000Z" : "");
                break;
            case "PHOTO" or "LOGO" or "SOUND" or "KEY":
                UpgradeMedia(line);
                break;
        }
    }

    private static void UpgradeMedia(LineEdit line)
    {
        var isInline = line.Types.RemoveAll(type => type.Equals("BASE64", StringComparison.OrdinalIgnoreCase)) > 0
            | line.Remove("ENCODING")?.ToUpperInvariant() is "B" or "BASE64";
        var format = line.Types.Find(type => type.ToUpperInvariant() is not ("HOME" or "WORK"));
        line.Types.Remove(format ?? "");
        var media = (line.Name, format?.ToLowerInvariant()) switch
        {
            (_, null) => null,
            (_, { } full) when full.Contains('/', StringComparison.Ordinal) => full,
            ("KEY", "pgp") => "application/pgp-keys",
            ("KEY", "x509") => "application/pkix-cert",
            ("KEY", { } other) => $"application/{other}",
            ("SOUND", { } other) => $"audio/{other}",
            (_, "jpg") => "image/jpeg",
            (_, { } other) => $"image/{other}",
        };
        if (!isInline)
        {
            line.Set("MEDIATYPE", media ?? line.Remove("MEDIATYPE"));
            return;
        }

        // The first bytes of JPEG and PNG, in base64.
        var data = string.Concat(line.Value.Split([' ', '\t']));
        media ??= data.StartsWith("/9j/", StringComparison.Ordinal) ? "image/jpeg"
            : data.StartsWith("iVBOR", StringComparison.Ordinal) ? "image/png"
            : "application/octet-stream";
        line.Remove("VALUE");
        line.Value = $"data:{media};base64,{data}";
    }

    [GeneratedRegex(@"^([0-9]{4}|-)-?([0-9]{2})-?([0-9]{2})(T.*)?$")]
    private static partial Regex Date();

    [GeneratedRegex("^T([0-9]{2})([0-9]{2})([0-9]{2})")]
    private static partial Regex Time();

    [GeneratedRegex("[.,][0-9]+")]
    private static partial Regex Fraction();

    [GeneratedRegex("^([+-][0-9]{2}):?([0-9]{2})?$")]
    private static partial Regex Offset();

    [GeneratedRegex(@"^(?:geo:)?([-+0-9.]{1,30})\\?[,;]([-+0-9.]{1,30})", RegexOptions.IgnoreCase)]
    private static partial Regex Position();

    /// <summary>Some clients escape the separators of a URI as if it were text.</summary>
    [GeneratedRegex(@"^data:([^;,\\]{0,100})[^,]{0,100};base64\\?,", RegexOptions.IgnoreCase)]
    private static partial Regex DataUri();

    /// <summary>A line while it is converted. An empty name drops it.</summary>
    private sealed class LineEdit(ContentLine line)
    {
        private readonly List<ContentParameter> _parameters =
            [.. LineCleaner.Plain(line.Parameters).Where(each => each.Name != "TYPE")];

        public string? Group { get; set; } = line.Group;

        public string Name { get; set; } = line.Name;

        public string Value { get; set; } = line.Value;

        /// <summary>Version 4.0 may quote the whole list, which a reader of 3.0 takes as one type.</summary>
        public List<string> Types { get; } = [.. line.Parameters.Where(each => each.Name == "TYPE")
            .SelectMany(each => each.Value.Split(',', StringSplitOptions.RemoveEmptyEntries))];

        /// <summary>Matches a label to its address.</summary>
        public string Place => Types.Select(type => type.ToUpperInvariant()).FirstOrDefault(
            type => type is "HOME" or "WORK") ?? "";

        public bool Has(string name, string value) => line.HasParameter(name, value);

        /// <summary>Removes a parameter, and returns its value.</summary>
        public string? Remove(string name)
        {
            _parameters.RemoveAll(each => each.Name == name);
            return line.Parameter(name);
        }

        public void Set(string name, string? value)
        {
            Remove(name);
            _parameters.AddRange(value is null ? [] : [ContentParameter.Create(name, value)]);
        }

        public ContentLine ToLine() => ContentLine.Create(
            Group is null ? Name : $"{Group}.{Name}", Value,
            _parameters.Concat(Types.Select(type => ContentParameter.Create("TYPE", type))));
    }
}
