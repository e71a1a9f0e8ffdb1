using System.Globalization;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sieve.Matching;
using MailCluster.Shared.Sieve.Syntax;

namespace MailCluster.Shared.Sieve.Running;

/// <summary>Evaluates the tests of one script. The result is meaningless once the state has a need.</summary>
internal sealed class TestEvaluator(SieveState state, SieveVariables variables)
{
    /// <summary>Parsing an address, a date or a flag costs about this much for each byte.</summary>
    public const int WorkPerParsedByte = 40;

    private static readonly TimeSpan DuplicateDefault = TimeSpan.FromDays(7);
    private static readonly TimeSpan DuplicateMax = TimeSpan.FromDays(30);

    private SieveInput Input => state.Input;

    public bool Evaluate(SieveNode test)
    {
        if (state.Need is not null)
        {
            return false;
        }

        state.Line = test.Line;
        Input.Work.Spend(20);
        return test.Name switch
        {
            _ when test.Fault is not null => throw new SieveException(test.Fault),
            "true" => true,
            "false" => false,
            "not" => !Evaluate(test.Tests[0]),
            "allof" => test.Tests.All(Evaluate),
            "anyof" => test.Tests.Any(Evaluate),
            "exists" or "header" or "address" => test.Has("mime")
                ? PartsOf(test).Any(part => TestFields(test, part)) : TestFields(test, null),
            "size" => test.Tag("limit")!.Name == "over"
                ? state.Size > test.Arguments[0].Number : state.Size < test.Arguments[0].Number,
            "envelope" => Match(test, Envelope(test)),
            "body" => test.Matcher!.Matches(Body(test), variables, captures: false),
            "string" => Match(test, Counted(test, Strings(test, 0))),
            "date" => Date(test),
            "currentdate" => MatchDate(test, new(Input.Now, 0)),
            "hasflag" => test.Matcher!.MatchesFlags(Flags(test), variables),
            "mailboxexists" => Strings(test, 0).All(name => Folders(name).Any()),
            "specialuse_exists" => HasSpecialUses(test),
            "duplicate" => IsDuplicate(test),
            "valid_notify_method" => Strings(test, 0).All(IsNotifyMethod),

            // RFC 5436 §2.2: mail cannot tell whether a recipient is online.
            "notify_method_capability" => IsNotifyMethod(Text(test, 0)) && RawText.Lower(Text(test, 1)) == "online"
                && Match(test, ["maybe"]),
            "environment" => Environment(Text(test, 0)) is { } item && Match(test, Counted(test, [item])),
            "ihave" => Strings(test, 0).All(SieveGrammar.IsOptional),
            _ => SpamTest(test),
        };
    }

    private List<string> Strings(SieveNode test, int position) => variables.Expand(test.Arguments[position]);

    private string Text(SieveNode test, Index position) => variables.Expand(test.Arguments[position].First);

    private bool Match(SieveNode test, List<string> values) => test.Matcher!.Matches(values, variables);

    /// <summary>An empty string does not count (RFC 5229 §5, RFC 5183 §4).</summary>
    private static List<string> Counted(SieveNode test, List<string> values) =>
        test.Matcher!.IsCount ? values.FindAll(static value => value.Length > 0) : values;

    private string ToParse(string text)
    {
        Input.Work.Spend((long)WorkPerParsedByte * text.Length);
        return text;
    }

    private bool IsNotifyMethod(string uri) => MailtoUri.Parse(ToParse(uri)) is not null;

    /// <summary>":count" counts addresses, whether or not they have the part (RFC 5231 §4.2).</summary>
    private static string? PartOf(SieveNode test) => test.Matcher!.IsCount ? null : test.Tag("part")?.Name;

    /// <summary>RFC 5703 §4. Null stands for the message itself, whose header needs no read of the body.</summary>
    private IEnumerable<SievePart?> PartsOf(SieveNode test) => !test.Has("anychild")
        ? (IEnumerable<SievePart?>)[state.Part] : (state.Part ?? state.RequireBody()?.Root)?.Walk(Input.Work) ?? [];

    private bool TestFields(SieveNode test, SievePart? part) => test.Name switch
    {
        "exists" => Strings(test, 0).All(name => state.Fields([name], part).Count > 0),
        "address" => Match(test, Addresses(test, part)),
        _ => Match(test, test.Tag("piece") is { } piece
            ? [.. state.Fields(Strings(test, 0), test, part).SelectMany(field => PiecesOf(field, piece))]
            : state.Fields(Strings(test, 0), test, part).ConvertAll(static one => one.Decoded)),
    };

    /// <summary>RFC 5703 §4.1. Parameters are decoded from RFC 2231 and from encoded words.</summary>
    private IEnumerable<string> PiecesOf(SieveField field, SieveTag piece)
    {
        var content = ContentField.Parse(ToParse(field.Written));
        if (piece.Name == "param")
        {
            var names = variables.Expand(piece.Value).ToHashSet(StringComparer.OrdinalIgnoreCase);
            return FieldParameters.Resolve(content.Parameters).Where(parameter => names.Contains(parameter.Name))
                .Select(parameter => field.Decode(parameter.Value));
        }

        var words = field.Is("Content-Type") ? content.Value.Split('/', 2, StringSplitOptions.TrimEntries)
            : [field.Is("Content-Disposition") ? content.Value : ""];
        return
        [
            piece.Name switch
            {
                "type" => words[0],
                "subtype" => words is [_, var subtype] ? subtype : "",
                _ => string.Join('/', words),
            },
        ];
    }

    private List<string> Addresses(SieveNode test, SievePart? within)
    {
        var (values, tag) = (new List<string>(), PartOf(test));
        foreach (var field in state.Fields(Strings(test, 0), test, within))
        {
            var addresses = AddressField.Parse(ToParse(field.Written));
            foreach (var address in addresses)
            {
                // The start and the end of a group have no host. A name without an address is compared as written.
                if (address is { Mailbox: { } local, Host: { } domain } && SieveAddress.Part(
                    tag, local.Length + domain.Length == 0 ? address.Name ?? "" : local, domain, Input.Separators)
                    is { } part)
                {
                    values.Add(part);
                }
            }

            if (addresses.Count == 0 && tag is null or "all" && !test.Matcher!.IsCount)
            {
                values.Add(field.Written);
            }
        }

        return values;
    }

    private List<string> Envelope(SieveNode test)
    {
        var values = new List<string>();
        string[] recipients = Input.AliasTarget is { } tagged ? [Input.To, tagged] : [Input.To];
        foreach (var text in Strings(test, 0).Select(SieveArguments.EnvelopePart).Where(static one => one != "auth")
            .SelectMany(name => name == "from" ? [Input.From] : recipients))
        {
            var address = ToParse(RawText.From(text));
            var at = address.LastIndexOf('@');
            var local = at < 0 ? address : address[..at];
            local = local is ['"', .., '"'] ? FieldText.Unescape(local.AsSpan(1..^1)) : local;

            // The null sender is the empty string for every part (RFC 5228 §5.4) and does not count (RFC 5231 §4.2).
            var part = address.Length == 0 ? test.Matcher!.IsCount ? null : ""
                : SieveAddress.Part(PartOf(test), local, at < 0 ? "" : address[(at + 1)..], Input.Separators);
            values.AddRange(part is null ? [] : [part]);
        }

        return values;
    }

    private List<string> Body(SieveNode test)
    {
        if (state.RequireBody() is not { Raw: { } raw } body)
        {
            return [];
        }

        var transform = test.Tag("transform");
        var types = variables.Expand(transform?.Value ?? SieveArgument.None).ConvertAll(RawText.Lower);
        Input.Work.Spend(20L * body.Parts.Count * (types.Count + 1));
        return transform?.Name switch
        {
            "raw" => [raw],
            "content" => [.. body.Parts.Where(part => types.Exists(type => HasType(part, type)))
                .Select(static part => part.Content)],
            _ => [.. body.Parts.Select(static part => part.Text).OfType<string>()],
        };
    }

    /// <summary>RFC 5173 §5.2: the empty string, a type, or a type with its subtype.</summary>
    private static bool HasType(SieveBodyPart part, string type) => type.Length == 0 || part.ContentType == type
        || (!type.Contains('/') && part.ContentType.StartsWith($"{type}/", StringComparison.Ordinal));

    private bool Date(SieveNode test) =>
        state.Fields([Text(test, 0)], test) is [var field, ..] && SieveDate.Parse(ToParse(field.Written)) is { } date
            ? MatchDate(test, date)
            : Match(test, []);

    private bool MatchDate(SieveNode test, SieveDate date)
    {
        var offset = test.Tag("zone")?.Name switch
        {
            "originalzone" => date.Offset,
            "zone" => SieveArguments.Zone(variables.Expand(test, "zone")!),
            _ => Input.Now.TotalOffsetMinutes,
        };
        return Match(test, [(date with { Offset = offset }).Format(SieveArguments.DatePart(Text(test, ^2)))]);
    }

    private List<string> Flags(SieveNode test) => test.Arguments[0].IsMissing
        ? [.. state.Flags]
        : [.. Strings(test, 0).SelectMany(name => SieveFlags.Parse([ToParse(variables.Get(name))]))];

    /// <param name="name">Null for all folders.</param>
    private IEnumerable<SieveFolder> Folders(string? name)
    {
        if (Input.Folders is not { } folders)
        {
            state.Need = new SieveNeed.Folders();
            return [];
        }

        Input.Work.Spend((name is null ? 20L : 200L) * folders.Count);
        name = name is null ? null
            : SieveFolderNames.Resolve(RawText.ToText(ToParse(name)), folders.Select(static folder => folder.Name));
        return folders.Where(folder => name is null || FolderName.Equals(folder.Name, name));
    }

    private bool HasSpecialUses(SieveNode test)
    {
        var name = test.Arguments[0].IsMissing ? null : Text(test, 0);
        return Strings(test, 1).Select(SieveArguments.SpecialUse).All(use =>
            Folders(name).Any(folder => folder.SpecialUses.Contains(use, StringComparer.OrdinalIgnoreCase)));
    }

    private bool IsDuplicate(SieveNode test)
    {
        var given = variables.Expand(test, "id");
        var id = test.Tag("id")?.Name == "uniqueid"
            ? given : state.Fields([given ?? "Message-ID"]).FirstOrDefault()?.Decoded;
        var seconds = Math.Min(
            test.Tag("seconds")?.Value.Number ?? DuplicateDefault.TotalSeconds, DuplicateMax.TotalSeconds);

        // An empty Message-ID would make unrelated messages duplicates of each other.
        if (id is null || seconds == 0 || (id.Length == 0 && given is null))
        {
            return false;
        }

        var key = state.KeyOf(SieveState.Hash(variables.Expand(test, "handle"), ToParse(id)));
        if (!Input.Duplicates.TryGetValue(key, out var isDuplicate))
        {
            state.Need = Input.Duplicates.Count < SieveLimits.DuplicateKeys
                ? new SieveNeed.Duplicate(key)
                : throw new SieveException($"The script tests more than {SieveLimits.DuplicateKeys} unique IDs.");
        }
        else if (!isDuplicate || test.Has("last"))
        {
            state.Marks = state.Marks.RemoveAll(mark => mark.Key == key).Add(new(key, Input.Now.AddSeconds(seconds)));
        }

        return isDuplicate;
    }

    private string? Environment(string name) => name switch
    {
        "name" => "MailCluster",
        "location" => "MDA",
        "phase" => "during",
        _ => Input.Environment?.Invoke(name) is { } item ? RawText.From(item) : null,
    };

    /// <summary>RFC 5235 §3.2: from 1 to 10, or a percentage. Both are 0 for a message that was not checked.</summary>
    private bool SpamTest(SieveNode test)
    {
        var score = Input.SpamPercent is not { } percent ? 0 : test.Has("percent") ? percent : 1 + (percent * 9 / 100);
        var isUncounted = Input.SpamPercent is null && test.Matcher!.IsCount;
        return Match(test, isUncounted ? [] : [score.ToString(CultureInfo.InvariantCulture)]);
    }
}
