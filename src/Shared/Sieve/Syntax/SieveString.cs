using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace MailCluster.Shared.Sieve.Syntax;

/// <summary>A reference to a variable, and the text before it.</summary>
/// <param name="Name">In lower case. A name in the global namespace starts with "global.".</param>
/// <param name="MatchIndex">The number of a match variable, or -1.</param>
internal readonly record struct VariableReference(string Before, string Name, int MatchIndex);

/// <summary>A string of a script, in raw text.</summary>
/// <param name="Text">The string before its variables are expanded.</param>
/// <param name="After">The text after the last reference.</param>
internal sealed partial record SieveString(string Text, ImmutableArray<VariableReference> References, string After)
{
    public const string GlobalPrefix = "global.";

    public bool IsConstant => References.IsEmpty;

    public static SieveString Constant(string text) => new(text, [], text);

    /// <summary>Finds the references of RFC 5229 §3. Anything else that starts with "${" is ordinary text.</summary>
    public static SieveString WithVariables(string text, bool hasGlobals)
    {
        var references = ImmutableArray.CreateBuilder<VariableReference>();
        var done = 0;
        for (var match = Reference().Match(text); match.Success; match = match.NextMatch())
        {
            var (name, index) = (RawText.Lower(match.Groups[1].Value), -1);
            if (!char.IsAsciiDigit(name[0]))
            {
                CheckVariableName(name, hasGlobals);
            }
            else if (!int.TryParse(name, CultureInfo.InvariantCulture, out index)
                || index >= SieveLimits.MatchVariables)
            {
                throw new SieveException($"The highest match variable is ${{{SieveLimits.MatchVariables - 1}}}.");
            }

            references.Add(new(text[done..match.Index], name, index));
            done = match.Index + match.Length;
        }

        return new(text, references.ToImmutable(), text[done..]);
    }

    /// <summary>Accepts the names that a script may assign to (RFC 5229 §4, RFC 6609 §3.4.2).</summary>
    public static void CheckVariableName(string name, bool hasGlobals)
    {
        var isGlobal = hasGlobals && name.StartsWith(GlobalPrefix, StringComparison.OrdinalIgnoreCase);
        if (!Identifier().IsMatch(name.AsSpan(isGlobal ? GlobalPrefix.Length : 0)))
        {
            throw new SieveException(name.Contains('.') && !isGlobal
                ? $"The variable {RawText.Quote(name)} is in a namespace that is not available."
                : $"{RawText.Quote(name)} is not a valid variable name.");
        }
    }

    /// <summary>Replaces ${hex:...} and ${unicode:...} (RFC 5228 §2.4.2.4).</summary>
    public static string DecodeCharacters(string text) => EncodedCharacters().Replace(text, static match =>
    {
        var isHex = match.Groups[1].Length == "hex".Length;
        var numbers = match.Groups[2].Value.Split([' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
        if (numbers.Length == 0 || (isHex && numbers.Any(static digits => digits.Length > 2)))
        {
            return match.Value;
        }

        var decoded = new StringBuilder();
        foreach (var digits in numbers)
        {
            if (!uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value)
                || !Rune.IsValid(value))
            {
                throw new SieveException($"{RawText.Quote(digits)} is not the number of a Unicode character.");
            }

            decoded.Append(isHex ? ((char)value).ToString() : RawText.From(new Rune(value).ToString()));
        }

        return decoded.ToString();
    });

    [GeneratedRegex(@"\$\{([0-9]+|[A-Za-z_][A-Za-z0-9_]*(?:\.(?>[0-9]+|[A-Za-z_][A-Za-z0-9_]*))*)\}")]
    private static partial Regex Reference();

    [GeneratedRegex(@"\A[A-Za-z_][A-Za-z0-9_]{0,127}\z")]
    private static partial Regex Identifier();

    [GeneratedRegex(@"\$\{(?i:(hex|unicode)):([0-9A-Fa-f \t\r\n]*)\}")]
    private static partial Regex EncodedCharacters();
}
