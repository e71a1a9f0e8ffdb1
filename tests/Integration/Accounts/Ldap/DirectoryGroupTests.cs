using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Accounts.Ldap;

[Trait("Group", "directories")]
public sealed class DirectoryGroupTests(DirectoryNode node) : IClassFixture<DirectoryNode>
{
    /// <summary>The groups contain each other, and only the outer one has an address.</summary>
    private const string Groups =
        """
        dn: cn=outer,BASE
        objectClass: groupOfNames
        objectClass: inetLocalMailRecipient
        mailLocalAddress: all@NAME.test
        member: uid=ann,BASE
        member: cn=inner,BASE

        dn: cn=inner,BASE
        objectClass: groupOfNames
        member: uid=bob,BASE
        member: cn=outer,BASE
        """;

    [Fact]
    public void A_group_keeps_its_rights_and_its_writers_across_changes_in_the_directory()
    {
        using Slapd slapd = Start("teams");
        Assert.Equal(["ann@teams.test", "bob@teams.test"], node.Members("teams", "inner"));
        Assert.Empty(node.Sync("teams").GetProperty("changes").EnumerateArray());
        Run(0, "share add cy@teams.test $outer --folder INBOX --rights lr");
        Run(0, "group set outer --tenant teams --writers tenant");
        foreach (string line in (string[])["remove outer", "rename outer x", "add-member outer cy@teams.test"])
        {
            Assert.Contains("Change it there", Run(1, $"group {line} --tenant teams"), StringComparison.Ordinal);
        }

        Assert.Contains("cy@teams.test", Run(0, "share list bob@teams.test --received"), StringComparison.Ordinal);
        slapd.Change("dn: cn=inner,BASE\nchangetype: modify\ndelete: member\nmember: uid=bob,BASE\n");
        slapd.Change("dn: cn=outer,BASE\nchangetype: modrdn\nnewrdn: cn=staff\ndeleteoldrdn: 1\n");
        Assert.Equal("", node.Problem("teams"));

        Assert.Equal(["ann@teams.test"], node.Members("teams", "staff"));
        Assert.Contains("$staff", Run(0, "share list cy@teams.test"), StringComparison.Ordinal);
        Assert.Contains("cy@teams.test", Run(0, "share list ann@teams.test --received"), StringComparison.Ordinal);
        Assert.DoesNotContain("cy@", Run(0, "share list bob@teams.test --received"), StringComparison.Ordinal);
        Assert.Equal("550", node.Rcpt("all@teams.test"));
        Assert.Equal(["ann@teams.test"], node.Targets("all@teams.test"));

        slapd.Change("dn: cn=staff,BASE\nchangetype: delete\n");
        Assert.Contains("would remove", node.Problem("teams"), StringComparison.Ordinal);
        Run(0, "directory sync --tenant teams --yes");
        Assert.DoesNotContain("cy@", Run(0, "share list ann@teams.test --received"), StringComparison.Ordinal);
        Run(1, "group show staff --tenant teams");
    }

    [Fact]
    public void After_a_disconnection_the_groups_are_local_and_their_addresses_follow_the_members()
    {
        using Slapd slapd = Start("parted");
        Run(0, "group set outer --tenant parted --writers members");

        node.Call(HttpMethod.Delete, "tenants/parted/directory");
        Run(0, "group remove-member outer bob@parted.test --tenant parted");
        Run(0, "group add-member outer cy@parted.test --tenant parted");

        Assert.Equal(["ann@parted.test", "cy@parted.test"], node.Targets("all@parted.test"));
        Assert.Equal("550", node.Rcpt("all@parted.test"));
    }

    [Fact]
    public void A_sync_leaves_the_address_of_a_local_group_alone()
    {
        using Slapd slapd = Start("mixed");
        Run(0, "group add Board ann@mixed.test --tenant mixed --address board@mixed.test");

        slapd.Change(Slapd.User("dan", "board@mixed.test"));

        Assert.Contains("a local alias", node.Sync("mixed").GetRawText(), StringComparison.Ordinal);
        Assert.Equal(["ann@mixed.test"], node.Targets("board@mixed.test"));
    }

    private Slapd Start(string name)
    {
        Slapd slapd = new(
            node.Authority, name,
            string.Concat(((string[])["ann", "bob", "cy"]).Select(user => Slapd.User(user, $"{user}@{name}.test")))
            + Groups.Replace("NAME", name, StringComparison.Ordinal));
        try
        {
            node.Connect(name, slapd.Url);
            Assert.Equal("", node.Problem(name));
            return slapd;
        }
        catch
        {
            slapd.Dispose();
            throw;
        }
    }

    private string Run(int exitCode, string line)
    {
        ToolResult result = node.Command(null, line.Split(' '));
        Assert.True(result.ExitCode == exitCode, $"{line}: {result.Output}");
        return result.Output;
    }
}
