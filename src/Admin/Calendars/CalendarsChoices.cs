using MailCluster.Admin.Calendars.Collections;
using MailCluster.Admin.Http.Document;

namespace MailCluster.Admin.Calendars;

/// <summary>The values of this subject's choices in the OpenAPI document.</summary>
internal static class CalendarsChoices
{
    public static void AddTo(Choices choices)
    {
        var kinds = Words.ConstantsOf(typeof(CollectionKinds));
        choices.Property<CollectionView>(view => view.Kind, kinds);
        choices.Parameter("kind", kinds, "addCollection", "removeCollection", "importCollection", "exportCollection");

        var views = Words.ConstantsOf(typeof(PublicationView));
        choices.Property<PublicationView>(publication => publication.View, views);
        choices.Parameter("view", views, "publishCalendar", "unpublishCalendar");
    }
}
