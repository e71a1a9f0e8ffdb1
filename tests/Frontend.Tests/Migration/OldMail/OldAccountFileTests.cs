using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import.Users;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration.OldMail;

public sealed class OldAccountFileTests
{
    [Theory]
    [InlineData("address,old address,password\nann@new.test,ann@old.test,p w")]
    [InlineData("Umzug\r\n\r\nAlte Adresse;Neue Adresse;Passwort\r\nann@old.test;ann@new.test;\"p w\"\r\n;;\r\n")]
    [InlineData("E-Mail\tNew email\tPassword\n# first\nann@old.test\tann@new.test\tp w")]
    [InlineData("| mailbox | source | password |\n|---|---|---|\n| ann@new.test | ann@old.test | p w |")]
    public void The_columns_are_found_by_their_usual_names(string text)
    {
        var account = Assert.Single(Read(text));

        Assert.Equal(new OldAccount("ann@new.test", "p w", "ann@old.test"), account with { Line = 0 });
    }

    [Fact]
    public void A_row_overrides_the_default_server_and_a_password_may_begin_with_a_hash_sign()
    {
        var accounts = Read(
            "password,user,mailbox,host,port\n#1,ann,ann@new.test,a.test,143\n2,bob,bob@new.test,,", "b.test");

        Assert.Equal(
            [
                new("ann@new.test", "#1", null, "ann", "a.test:143", 2),
                new("bob@new.test", "2", null, "bob", "b.test", 3),
            ],
            accounts);
    }

    [Theory]
    [InlineData("ann@new.test,secret", 1, "no row names the columns")]
    [InlineData("address,password", 1, "no account is listed")]
    [InlineData("address,email,password\nann@new.test,ann@old.test,secret", 1, "address and email mean the same")]
    [InlineData("bob@new.test,secret\naddress,password\nann@new.test,secret", 1, "above the column names")]
    [InlineData("address,password\nann,secret", 2, "no whole address")]
    [InlineData("address,password\nann@new.test,", 2, "is empty")]
    [InlineData("address,password\nann@new.test,secret ", 2, "a space at its start or end")]
    [InlineData("address,password\nann@new.test,secret,more", 2, "it has 3 columns")]
    public void A_fault_names_its_line_and_never_the_password(string text, int line, string expected)
    {
        var fault = Assert.Single(new OldAccountFile(text, null).Faults);

        Assert.Equal(line, fault.Line);
        Assert.Contains(expected, fault.Reason, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", fault.Reason, StringComparison.Ordinal);
    }

    private static List<OldAccount> Read(string text, string? server = null)
    {
        var file = new OldAccountFile(text, server);
        Assert.Empty(file.Faults);
        return file.Accounts;
    }
}
