using MailCluster.Calendars;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Content;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>CARDDAV:filter (RFC 6352 §10.5).</summary>
internal sealed class CardFilter : FilterReader
{
    private readonly Predicate<AddressCard> _test = static _ => true;

    /// <param name="filter">Null matches every card. The RFC requires a filter, but some clients omit it.</param>
    public CardFilter(Element? filter)
        : base(Name.CardDavSpace, "i;unicode-casemap")
    {
        if (filter is not null)
        {
            _test = Join([.. All(filter, "prop-filter").Select(ReadProperty)], IsAnyOf(filter, "anyof"));
        }
    }

    /// <exception cref="CalendarLimitException">The card is too large to decide.</exception>
    public bool Matches(AddressCard card)
    {
        StartItem();
        return _test(card);
    }

    protected override void Invalid(string text) => Fail("supported-filter", text);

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
