using System.Globalization;

namespace MailCluster.Shared.Translations;

/// <summary>The Plural-Forms header of a PO file, which selects a form with an expression in C.</summary>
internal sealed class PluralRule
{
    /// <summary>Bounds the depth of the recursion. The rule for Arabic has about 40 tokens.</summary>
    private const int TokensMax = 300;

    /// <summary>The binary operators, by rising precedence.</summary>
    private static readonly string[][] Operators =
        [["||"], ["&&"], ["==", "!="], ["<", "<=", ">", ">="], ["+", "-"], ["*", "/", "%"]];

    private readonly Func<long, long> _select;

    private PluralRule(int forms, Func<long, long> select) => (Forms, _select) = (forms, select);

    public static PluralRule English { get; } = new(2, static n => n == 1 ? 0 : 1);

    public int Forms { get; }

    /// <summary>Returns null if the header is malformed, or selects a form that it does not declare.</summary>
    public static PluralRule? Parse(string header)
    {
        var parts = header.Replace(" ", "", StringComparison.Ordinal).Split(';').Select(static x => x.Split('=', 2));
        if (parts.ToArray() is not [["nplurals", [>= '1' and <= '9' and var digit]], ["plural", var expression], ..])
        {
            return null;
        }

        var tokens = new Queue<string>(Tokens(expression));
        if (tokens.Count > TokensMax || Conditional(tokens) is not { } select || tokens.Count > 0)
        {
            return null;
        }

        var forms = digit - '0';
        return Enumerable.Range(0, 1000).All(n => select(n) >= 0 && select(n) < forms) ? new(forms, select) : null;
    }

    public int FormOf(long count) => (int)Math.Clamp(_select(count), 0, Forms - 1);

    private static Func<long, long>? Conditional(Queue<string> tokens)
    {
        var condition = Binary(tokens, 0);
        return condition is null || !Take(tokens, "?") ? condition
            : Conditional(tokens) is { } yes && Take(tokens, ":") && Conditional(tokens) is { } no
                ? n => condition(n) != 0 ? yes(n) : no(n)
            : null;
    }

    private static Func<long, long>? Binary(Queue<string> tokens, int level)
    {
        if (level == Operators.Length)
        {
            return Operand(tokens);
        }

        var result = Binary(tokens, level + 1);
        while (result is { } left && tokens.TryPeek(out var name) && Operators[level].Contains(name))
        {
            _ = tokens.Dequeue();
            result = Binary(tokens, level + 1) is { } right ? n => Apply(name, left(n), right(n)) : null;
        }

        return result;
    }

    private static Func<long, long>? Operand(Queue<string> tokens) => (tokens.Count > 0 ? tokens.Dequeue() : "") switch
    {
        "n" => static n => n,
        "!" when Operand(tokens) is { } operand => n => operand(n) == 0 ? 1 : 0,
        "(" when Conditional(tokens) is { } inner && Take(tokens, ")") => inner,
        var digits when long.TryParse(digits, CultureInfo.InvariantCulture, out var number) => _ => number,
        _ => null,
    };

    private static long Apply(string name, long left, long right) => name switch
    {
        "+" => unchecked(left + right),
        "-" => unchecked(left - right),
        "*" => unchecked(left * right),
        "/" => right > 0 ? left / right : 0,
        "%" => right > 0 ? left % right : 0,
        "||" => left != 0 || right != 0 ? 1 : 0,
        "&&" => left != 0 && right != 0 ? 1 : 0,
        "==" => left == right ? 1 : 0,
        "!=" => left != right ? 1 : 0,
        "<" => left < right ? 1 : 0,
        "<=" => left <= right ? 1 : 0,
        ">" => left > right ? 1 : 0,
        _ => left >= right ? 1 : 0,
    };

    private static bool Take(Queue<string> tokens, string token) =>
        tokens.TryPeek(out var next) && next == token && tokens.TryDequeue(out _);

    private static IEnumerable<string> Tokens(string text)
    {
        for (int start = 0, end = 1; start < text.Length; start = end++)
        {
            while (end < text.Length && (char.IsAsciiDigit(text[start]) ? char.IsAsciiDigit(text[end])
                : text[start..(end + 1)] is "||" or "&&" or "==" or "!=" or "<=" or ">="))
            {
                end++;
            }

            yield return text[start..end];
        }
    }
}
