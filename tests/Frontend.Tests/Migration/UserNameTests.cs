using MailCluster.Import.Users;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

public sealed class UserNameTests
{
    [Theory]
    [InlineData("First Name [Required],Last Name [Required],Email Address [Required]\nAnn,Lee,a", "Ann Lee")]
    [InlineData("Name,DisplayName,FirstName,PrimarySmtpAddress\nalee,\"Lee, Ann\",Ann,a", "Lee, Ann")]
    [InlineData("Name;Vorname;E-Mail\nAnnen;Ann;a", "Ann Annen")]
    [InlineData("Name,GivenName,mail\nAnn Lee,Ann,a", "Ann Lee")]
    [InlineData("address,Full name\na,\" Ann\u00A0\tLee\u202E \"", "Ann Lee")]
    [InlineData("address,name\na,\"'=Ann\"", "=Ann")]
    [InlineData("username\tname\na\tNULL", null)]
    public void A_name_is_read_from_the_usual_columns(string text, string? name)
    {
        var list = new UserList("x.test");
        CsvUsers.Read(text, list);
        Assert.Equal(name, Assert.Single(list.Users).Name);
    }

    [Theory]
    [InlineData("a:{PLAIN}x:1:1:Ann Lee,Room 4,,:/srv/a:/bin/sh", "Ann Lee")]
    [InlineData("a:{PLAIN}x:19000:0:99999:7:::", null)]
    public void A_name_is_read_from_the_gecos_field(string text, string? name)
    {
        var list = new UserList("x.test");
        PasswdFile.Read(text, list, DateTimeOffset.UnixEpoch);
        Assert.Equal(name, Assert.Single(list.Users).Name);
    }

    [Theory]
    [InlineData("\"Lee, Ann\" <a@x.test>;", "a@x.test Lee, Ann")]
    [InlineData("Ann\tLee\ta@x.test\r\n\r\n", "a@x.test Ann Lee")]
    [InlineData("a@x.test, Ann O'Lee", "a@x.test Ann O'Lee")]
    [InlineData(" a ", "a@x.test ")]
    [InlineData("Ann Lee", null)]
    [InlineData("a@x.test, b@x.test", null)]
    [InlineData("Ann,a@x.test,secret", null)]
    public void A_typed_line_gives_one_user_or_a_fault(string text, string? expected)
    {
        var list = new UserList("x.test");
        TypedUsers.Read(text, list);
        Assert.Equal(expected, list.Users.Select(user => $"{user.Address} {user.Name}").SingleOrDefault());
        Assert.Equal(expected is null ? 1 : 0, list.Faults.Count);
    }
}
