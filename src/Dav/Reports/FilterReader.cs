using MailCluster.Calendars;
using MailCluster.Calendars.Content;
using MailCluster.Dav.Http;
using MailCluster.Dav.Xml;
using MailCluster.Shared.Imap;

namespace MailCluster.Dav.Reports;

/// <summary>
/// Turns the parts that calendar and address book filters share into predicates. After an error it goes on with any
/// predicate, so the caller must check <see cref="Error"/> before it uses the result.
/// </summary>
internal abstract class FilterReader(string space, string defaultCollation)
{
    /// <summary>Each test runs for every item. Clients send up to about twenty.</summary>
    private const int TestsMax = 200;

    public static readonly string[] Collations = ["i;ascii-casemap", "i;octet", "i;unicode-casemap"];

    private int _tests;
    private WorkBudget _budget = new();

    public DavError? Error { get; private set; }

    protected static Predicate<T> Join<T>(List<Predicate<T>> tests, bool isAnyOf) =>
        isAnyOf && tests.Count > 0 ? value => tests.Exists(test => test(value))
        : value => tests.TrueForAll(test => test(value));

    protected IEnumerable<Element> All(Element parent, string local) => parent.All(new Name(space, local));

    protected void Fail(string condition, string text) =>
        Error ??= DavError.Forbidden(new Name(space, condition), text);

    /// <summary>Gives the next item about five seconds of CPU.</summary>
    protected void StartItem() => _budget = new(10 * CalendarLimits.MaxSteps);

    /// <summary>Counts the work of decoding or comparing a value.</summary>
    /// <exception cref="CalendarLimitException">The item has used up its time.</exception>
    protected string Charge(string value)
    {
        _budget.Spend(20 + (value.Length / 64));
        return value;
    }

    protected abstract void Invalid(string text);

    protected string NameOf(Element filter)
    {
        CountTest();
        if (filter.Attribute("name") is not { Length: > 0 } name)
        {
            Invalid($"A {filter.Name.Local} needs a name.");
            return "";
        }

        return name.ToUpperInvariant();
    }

    protected bool IsNotDefined(Element filter)
    {
        var found = All(filter, "is-not-defined").Any();
        if (found && filter.Children.Count(child => child.Name.Space == space) > 1)
        {
            Invalid("is-not-defined cannot be combined with other tests.");
        }

        return found;
    }

    protected bool IsAnyOf(Element filter, string preset)
    {
        var test = filter.Attribute("test") ?? preset;
        if (test is not ("anyof" or "allof"))
        {
            Invalid("The attribute test must be anyof or allof.");
        }

        return test == "anyof";
    }

    /// <summary>RFC 4791 §9.7.3, RFC 6352 §10.5.2.</summary>
    protected Predicate<ContentLine> ReadParameter(Element filter)
    {
        var name = NameOf(filter);
        if (IsNotDefined(filter))
        {
            return line => line.Parameter(name) is null;
        }

        var test = Join([.. All(filter, "text-match").Select(ReadText)], isAnyOf: false);
        return line => line.Parameter(name) is not null && test(
            line.Parameters.Where(parameter => parameter.Name == name).SelectMany(parameter =>
                parameter.Values.SelectMany(value => name == "TYPE" ? value.Split(',') : [value])));
    }

    /// <summary>Returns a test of the values of a property or parameter (RFC 4791 §9.7.5, RFC 6352 §10.5.4).</summary>
    protected Predicate<IEnumerable<string>> ReadText(Element match)
    {
        CountTest();
        var collation = match.Attribute("collation") is { } given and not "default" ? given : defaultCollation;
        if (!Collations.Contains(collation))
        {
            Fail("supported-collation", $"The supported collations are {string.Join(", ", Collations)}.");
        }

        Func<string, string> fold = collation switch
        {
            "i;octet" => static text => text,
            "i;ascii-casemap" => FoldAscii,
            _ => SortText.Of,
        };
        var wanted = fold(match.Text);
        Func<string, bool>? test = (match.Attribute("match-type") ?? "contains") switch
        {
            "contains" => text => fold(text).Contains(wanted, StringComparison.Ordinal),
            "equals" => text => fold(text) == wanted,
            "starts-with" => text => fold(text).StartsWith(wanted, StringComparison.Ordinal),
            "ends-with" => text => fold(text).EndsWith(wanted, StringComparison.Ordinal),
            _ => null,
        };
        var negation = match.Attribute("negate-condition") ?? "no";
        if (test is null || negation is not ("yes" or "no"))
        {
            Invalid("A text-match has an unknown match-type or negate-condition.");
        }

        return values => values.Select(Charge).Any(test!) != (negation == "yes");
    }

    private void CountTest()
    {
        if (++_tests > TestsMax)
        {
            Fail("supported-filter", $"A filter may have at most {TestsMax} tests.");
        }
    }

    /// <summary>RFC 4790 §9.2.</summary>
    private static string FoldAscii(string text) => string.Create(text.Length, text, static (folded, source) =>
    {
        for (var index = 0; index < folded.Length; index++)
        {
            folded[index] = char.IsAsciiLetterLower(source[index]) ? (char)(source[index] - 32) : source[index];
        }
    });
}
