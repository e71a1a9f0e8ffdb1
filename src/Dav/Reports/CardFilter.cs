using MailCluster.Calendars;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Content;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>CARDDAV:filter (RFC 6352 §10.5).</summary>
internal sealed class CardFilter : FilterReader
{
    private const int WordsMax = 16;

    private readonly Predicate<AddressCard> _test = static _ => true;

    /// <param name="filter">Null matches every card. The RFC requires a filter, but some clients omit it.</param>
    public CardFilter(Element? filter)
        : base(Name.CardDavSpace, "i;unicode-casemap")
    {
        if (filter is not null)
        {
            _test = Join([.. All(filter, "prop-filter").Select(ReadProperty)], IsAnyOf(filter, "anyof"));
            var words = All(filter, "prop-filter").SelectMany(WordsOf).Distinct().Take(WordsMax + 1).ToList();
            Words = words.Count is 0 or > WordsMax || words.Contains("") ? null : words;
        }
    }

    /// <summary>
    /// A card of the tenant's address book can match only if its name or address contains one of these words. Null if
    /// the filter gives no such words. They have only lowercase ASCII letters and digits.
    /// </summary>
    public IReadOnlyList<string>? Words { get; }

    /// <exception cref="CalendarLimitException">The card is too large to decide.</exception>
    public bool Matches(AddressCard card)
    {
        StartItem();
        return _test(card);
    }

    protected override void Invalid(string text) => Fail("supported-filter", text);

    /// <summary>Returns the longest word of each text-match, and an empty one for a test that needs no word.</summary>
    private static IEnumerable<string> WordsOf(Element filter) =>
        filter.Attribute("name")?.ToUpperInvariant() is null or "UID" or "VERSION" || !filter.Children.Any() ? [""]
        : filter.Children.Select(static test =>
            test.Name != Name.CardDav("text-match") || test.Attribute("negate-condition") is not (null or "no") ? ""
            : string.Concat(test.Text.Take(100)
                    .Select(static c => char.IsAsciiLetterOrDigit(c) ? char.ToLowerInvariant(c) : ' '))
                .Split(' ').MaxBy(static word => word.Length)!);

    private Predicate<AddressCard> ReadProperty(Element filter)
    {
        var name = NameOf(filter);
        if (IsNotDefined(filter))
        {
            return card => !card.Find(name).Any();
        }

        var matches = Join<(ContentLine Line, string Text)>(
            [
                .. All(filter, "text-match").Select(ReadText).Select(static test =>
                    new Predicate<(ContentLine Line, string Text)>(found => test([found.Text]))),
                .. All(filter, "param-filter").Select(ReadParameter).Select(static test =>
                    new Predicate<(ContentLine Line, string Text)>(found => test(found.Line))),
            ],
            IsAnyOf(filter, "anyof"));
        return card => card.Find(name).Any(found => matches((found.Line, Charge(found.Text))));
    }
}
