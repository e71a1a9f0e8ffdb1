using MailCluster.Actors.Collections;
using MailCluster.Calendars;
using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Methods;

/// <summary>Data that was checked for a collection: either its index, or the reason to refuse it.</summary>
/// <param name="Calendar">Null for a card.</param>
internal readonly record struct ItemContent(ItemIndex? Index, CalendarObject? Calendar, DavError? Error)
{
    public static ItemContent Read(Resource parent, byte[] data)
    {
        if (parent.Kind == ResourceKinds.Book)
        {
            return AddressCard.TryParse(data, out var card, out var invalid)
                ? new(card.ToIndex(), null, null)
                : new(null, null, WriteErrors.Of(invalid, parent.Path));
        }

        if (!CalendarObject.TryParse(data, out var calendar, out var problem))
        {
            return new(null, null, WriteErrors.Of(problem, parent.Path));
        }

        return LiveProperties.ComponentsOf(parent.Collection).Contains(calendar.Kind)
            ? new(calendar.ToIndex(), calendar, null)
            : new(null, null, DavError.Forbidden(
                Name.CalDav("supported-calendar-component"), $"This calendar does not accept a {calendar.Kind}."));
    }
}
