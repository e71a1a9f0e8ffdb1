using static System.FormattableString;

namespace MailCluster.Shared.Translations;

/// <summary>A checked entry of a PO file. Each form is one line without control characters.</summary>
internal sealed record Translation(string Id, string[] Forms, PluralRule Rule)
{
    public const string Count = "{count}";

    /// <summary>A translation may be this many times as long as the English, which bounds the size of mail.</summary>
    private const int GrowthMax = 5;

    /// <summary>Returns the usable entries. Like gettext, it skips fuzzy and empty ones without a problem.</summary>
    public static List<Translation> Read(PoFile file, Action<PoProblem> report)
    {
        if (file.Error is { } error)
        {
            report(error with { Text = $"{error.Text} The file is not used." });
        }

        var rule = PluralRule.Parse(file.Header("Plural-Forms") ?? "");
        List<Translation> usable = [];
        foreach (var entry in file.Entries.Where(static entry =>
            entry is { IsFuzzy: false, Id.Length: > 0 } && !entry.Forms.All(string.IsNullOrWhiteSpace)))
        {
            var problem = entry.PluralId is null ? null
                : rule is null ? "The header needs a valid Plural-Forms, such as nplurals=2; plural=(n != 1);."
                : entry.Forms.Length != rule.Forms || entry.Forms.Any(string.IsNullOrWhiteSpace)
                    ? Invariant($"The header's Plural-Forms requires {rule.Forms} forms.")
                : null;
            problem ??= entry.Forms.Select(form => Check(entry, form)).FirstOrDefault(static x => x is not null);
            if (problem is null)
            {
                usable.Add(new(entry.Id, [.. entry.Forms.Select(OneLine)], rule ?? PluralRule.English));
            }
            else
            {
                report(new(entry.Line, $"{problem} This entry is not used."));
            }
        }

        return usable;
    }

    /// <summary>Turns each run of spaces and control characters into one space. No-break spaces stay.</summary>
    public static string OneLine(string text) => string.Join(
        ' ',
        string.Concat(text.Select(static c => char.IsControl(c) || c is '\u2028' or '\u2029' ? ' ' : c))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries));

    private static string? Check(PoEntry entry, string form)
    {
        var (wanted, given) = (Placeholders.Of(entry.PluralId ?? entry.Id), Placeholders.Of(form));

        // A plural form may spell the number out.
        var missing = wanted.Except(given).FirstOrDefault(name => entry.PluralId is null || name != Count);
        var lengthMax = Math.Max(entry.Id.Length, 20) * GrowthMax;
        return form.Length > lengthMax ? Invariant($"Use at most {lengthMax} characters.")
            : given.Except(wanted).FirstOrDefault() is { } unknown
                ? $"The English text has no placeholder {OneLine(unknown)}."
            : missing is not null ? $"The placeholder {missing} is missing."
            : Brackets(entry.Id) == "[]" && Brackets(form) != "[]" ? "Put the words of the link between [ and ]."
            : entry.Id == Language.SampleNumber && (OneLine(form) is not ['1', .., '2', '3', '4', _, '5']
                || form.Count(char.IsAsciiDigit) != 5) ? "Change only the separators of this number."
            : null;
    }

    private static string Brackets(string text) => string.Concat(text.Where(static c => c is '[' or ']'));
}
