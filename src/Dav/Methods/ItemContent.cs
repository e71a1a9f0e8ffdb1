using MailCluster.Actors.Collections;
using MailCluster.Calendars;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Files;
using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Methods;

/// <summary>Data that was checked for a collection: either its index, or the reason to refuse it.</summary>
/// <param name="Calendar">Null for a card.</param>
internal readonly record struct ItemContent(ItemIndex? Index, CalendarObject? Calendar, DavError? Error)
{
    /// <summary>The bytes to store in place of the client's, if those had a flaw that an import repairs too.</summary>
    public byte[]? Repaired { get; init; }

    /// <param name="charset">The charset parameter of the Content-Type, if any.</param>
    /// <param name="storedUid">The UID of the item that is replaced, if there is one.</param>
    public static ItemContent ReadOrRepair(Resource parent, byte[] data, string? charset, string? storedUid)
    {
        var content = Read(parent, data);
        var repaired = content.Error is null ? null
            : parent.Kind == ResourceKinds.Book ? ContentRepair.Card(data, charset, storedUid)
            : ContentRepair.Calendar(data, charset, storedUid);
        return repaired is null ? content : Read(parent, repaired) with { Repaired = repaired };
    }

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
