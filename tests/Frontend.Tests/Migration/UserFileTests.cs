using System.Text;
using MailCluster.Frontend.Admin;
using MailCluster.Import;
using MailCluster.Import.Users;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>Tests user lists in the formats that spreadsheets and other servers produce.</summary>
public sealed class UserFileTests
{
    [Theory]
    [InlineData("Address,Password,Aliases\r\nann@x.test,secret,info@x.test sales@x.test\r\n")]
    [InlineData("address;PASSWORD;aliases\nann@x.test;secret;info@x.test, sales@x.test")]
    [InlineData("\"E-Mail\"\t\"password\"\t\"alias\"\n\"ann@x.test\"\t\"secret\"\t\"info@x.test\nsales@x.test\"\n")]
    [InlineData("sep=;\r\nname;user name;passwd;aliases\r\nAnn;ann@x.test;secret;info@x.test|sales\r\n;;;\r\n")]
    [InlineData("#TYPE User\r\n\"PrimarySmtpAddress\",\"EmailAddresses\",\"Password\"\r\n"
        + "\"ann@x.test\",\"SMTP:ann@x.test smtp:info@x.test X500:/o=x smtp:sales@x.test\",\"secret\"\r\n")]
    public void A_spreadsheet_gives_users_and_aliases(string text)
    {
        var list = Csv(text);

        Assert.Empty(list.Faults);
        Assert.Equal([("ann@x.test", "{PLAIN}secret")], list.Users.Select(user => (user.Address, user.Password!)));
        Assert.Equal(["info@x.test", "sales@x.test"], list.Aliases.Select(alias => alias.Address));
        Assert.All(list.Aliases, alias => Assert.Equal(["ann@x.test"], alias.Targets));
    }

    [Theory]
    [InlineData("utf-8", true)]
    [InlineData("utf-8", false)]
    [InlineData("utf-16", true)]
    [InlineData("utf-16", false)]
    [InlineData("utf-16BE", true)]
    [InlineData("utf-16BE", false)]
    public void A_text_is_read_in_the_encoding_that_it_was_saved_in(string name, bool withMark)
    {
        var encoding = Encoding.GetEncoding(name);

        var text = TextFile.Decode(
            [.. withMark ? encoding.GetPreamble() : [], .. encoding.GetBytes("address,password\nann@x.test,Grüße")]);

        Assert.Equal("{PLAIN}Grüße", Assert.Single(Csv(text).Users).Password);
    }

    [Fact]
    public void Invalid_utf8_is_refused_with_its_line()
    {
        var fault = Assert.Throws<SourceFault>(
            () => TextFile.Decode(Encoding.Latin1.GetBytes("address,password\nann@x.test,Grüße")));

        Assert.StartsWith("line 2 is not UTF-8", fault.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "address,password,aliases\nann@x.test,a,\nbob@x.te", 3, "it has 1 columns, the row of column names has 3")]
    [InlineData("address,password\nann@x.test,\"a\nbob@x.test,b\n", 2, "a quotation mark is not closed")]
    [InlineData("address,password\nann@x.test,a,b\n", 2, "it has 3 columns")]
    [InlineData("ann@x.test,secret\n", 1, "the first line has to name the columns")]
    [InlineData("name,colour\nann,red\n", 1, "no column is called address")]
    [InlineData("address,password\n,secret\n", 2, "it has no address")]
    [InlineData("address,password\n\"a@x.test\n\",b\nann,secret\n", 4, "has no domain")]
    [InlineData("", 1, "the file is empty")]
    public void A_fault_names_its_line(string text, int line, string reason)
    {
        var fault = Csv(text).Faults[0];

        Assert.Equal(line, fault.Line);
        Assert.Contains(reason, fault.Reason, StringComparison.Ordinal);
    }

    /// <summary>Uses mailcow's mailbox table and Postfixadmin's alias table.</summary>
    [Fact]
    public void Tables_of_other_servers_are_taken_as_they_are()
    {
        var users = Csv(
            "username,password,name,quota,local_part,domain,active\n"
            + "ann@x.test,{BLF-CRYPT}$2y$10$abc,Ann,0,ann,x.test,1\nbob@x.test,$6$salt$hash,Bob,0,bob,x.test,0\n");
        var aliases = Csv("address,goto,active\n@x.test,ann@x.test,1\ninfo@x.test,\"ann@x.test,bob@x.test\",1\n");

        Assert.Equal(["{BLF-CRYPT}$2y$10$abc", "$6$salt$hash"], users.Users.Select(user => user.Password));
        Assert.Equal([false, true], users.Users.Select(user => user.Suspended));
        Assert.Equal(["local_part", "domain"], users.Unused);
        Assert.Empty(aliases.Users);
        Assert.Equal(["*@x.test", "info@x.test"], aliases.Aliases.Select(alias => alias.Address));
        Assert.Equal(["ann@x.test", "bob@x.test"], aliases.Aliases[1].Targets);
    }

    [Fact]
    public void A_passwd_file_is_read_as_Dovecot_reads_it()
    {
        var list = new UserList("x.test");

        PasswdFile.Read(
            "# users\r\n\r\nann:{SSHA256}abc=:1000:1000::/var/ann::userdb_quota_rule=*:storage=1G\r\n"
            + "bob@y.test:$6$a$b:::::: nologin\ncarol:!:\ndave\n",
            list, DateTimeOffset.UnixEpoch);

        Assert.Equal(
            [("ann@x.test", "{SSHA256}abc=", false, 3), ("bob@y.test", "$6$a$b", true, 4),
                ("carol@x.test", null, false, 5)],
            list.Users.Select(user => (user.Address, user.Password, user.Suspended, user.Line)));
        Assert.Equal([new ImportNote(6, "it is not user:password:…")], list.Faults);
        Assert.Contains(
            new ImportNote(3, "the field userdb_quota_rule is not imported, here or in later lines"), list.Warnings);
    }

    [Fact]
    public void Aliases_of_Postfix_may_go_over_several_lines()
    {
        var list = new UserList("x.test");

        VirtualAliases.Read(
            "# comment\ninfo@x.test ann@x.test,\n  bob@x.test\n@y.test\tann@x.test\nroot: ann\nlist: |/bin/x\nlost\n",
            list);

        Assert.Equal(
            [("info@x.test", 2, 2), ("*@y.test", 1, 4), ("root@x.test", 1, 5)],
            list.Aliases.Select(alias => (alias.Address, alias.Targets.Count, alias.Line)));
        Assert.Equal([6, 7], list.Faults.Select(fault => fault.Line));
    }

    private static UserList Csv(string text)
    {
        var list = new UserList(null);
        CsvUsers.Read(text, list);
        return list;
    }
}
