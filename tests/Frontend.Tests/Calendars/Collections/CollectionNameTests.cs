using MailCluster.Admin.Calendars.Collections;
using Xunit;

namespace MailCluster.Frontend.Tests.Calendars.Collections;

public sealed class CollectionNameTests
{
    [Theory]
    [InlineData("Büro", "buro")]
    [InlineData("Bu\u0308ro", "buro")]
    [InlineData("ÉTÉ / Straße 2", "ete-strasse-2")]
    [InlineData("Łódź, Ærø, İş", "lodz-aero-is")]
    [InlineData("Công việc", "cong-viec")]
    [InlineData("Tâken", "taken-2")]
    [InlineData("Работа", "collection")]
    public void The_name_in_the_URL_has_the_letters_without_their_accents(string displayName, string name) =>
        Assert.Equal(name, CollectionNames.Unused(displayName, ["taken"]));
}
