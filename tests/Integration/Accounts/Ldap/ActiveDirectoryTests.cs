using System.Text;
using System.Text.Json;
using Xunit;

namespace MailCluster.Integration.Accounts.Ldap;

[Trait("Group", "directories")]
public sealed class ActiveDirectoryTests(DirectoryNode node) : IClassFixture<DirectoryNode>
{
    private const string Password = "Grüße-pass-1";

    [Fact]
    [Trait("Requirement", "EX07-RFC-1823")]
    [Trait("Requirement", "EX07-RFC-2247")]
    public void A_Samba_user_logs_in_by_IMAP_and_cannot_after_being_disabled_there()
    {
        using Samba samba = new(node.Authority);
        samba.Change(User("reader", "reader") + User("Bob", "bob", "mail: bob@smith.test"));
        samba.Change(User(@"Lee\, Ann", "ann", """
            mail: old@smith.test
            proxyAddresses: smtp:a.lee@smith.test
            proxyAddresses: SMTP:ann@smith.test
            proxyAddresses: X500:/o=Smith/cn=ann
            proxyAddresses: sip:voice@smith.test
            """) + """
            dn: CN=Adviser,BASE
            objectClass: contact
            mail: adviser@elsewhere.test

            dn: CN=Inner,BASE
            objectClass: group
            member: CN=Lee\, Ann,BASE
            member: CN=Adviser,BASE

            dn: CN=Sales,BASE
            objectClass: group
            mail: sales@smith.test
            member: CN=Inner,BASE
            member: CN=Bob,BASE
            """);
        node.Dns.AddService("_ldap._tcp.smith.test", 0, 100, 389, "dc1.smith.test");
        node.Dns.Add("dc1.smith.test", samba.Address);
        node.Connect("smith");
        node.Set("smith", new { bindDn = "reader@smith.test", bindPassword = Password });

        JsonElement report = node.Sync("smith");

        Assert.True(report.GetProperty("result").GetString() == "done", report.GetRawText());
        Assert.Empty(report.GetProperty("warnings").EnumerateArray());
        Assert.Equal(["adviser@elsewhere.test", "ann@smith.test", "bob@smith.test"], node.Targets("sales@smith.test"));
        Assert.Equal(["ann@smith.test"], node.Targets("a.lee@smith.test"));
        Assert.Equal(["ann@smith.test"], node.Targets("old@smith.test"));
        Assert.Equal("550", node.Rcpt("voice@smith.test"));
        CheckRenamedGroup(samba);
        Assert.Equal("OK", node.Login("ann@smith.test", Password));
        Assert.Equal("AUTHENTICATIONFAILED", node.Login("ann@smith.test", "wrong"));

        samba.Manage("user", "disable", "ann");

        Assert.Equal("AUTHENTICATIONFAILED", node.Login("ann@smith.test", Password));
        Assert.Contains(
            "disabled or has expired",
            node.Command(Password + "\n", "directory", "test", "--tenant", "smith", "--user", "ann@smith.test").Output,
            StringComparison.Ordinal);
        node.Set("smith", new { servers = (string[])["dc1.smith.test"] });
        Assert.Equal("", node.Problem("smith"));
        Assert.Equal("550", node.Rcpt("ann@smith.test"));

        samba.Manage("user", "enable", "ann");
        node.Set("smith", new
        {
            userFilter = "(&(objectClass=user)(memberOf:1.2.840.113556.1.4.1941:=CN=Retail,CN=Users,DC=smith,DC=test)"
                + "(!userAccountControl:1.2.840.113556.1.4.803:=2))",
        });
        Assert.Equal("", node.Problem("smith"));
        Assert.Equal("OK", node.Login("ann@smith.test", Password));
    }

    /// <summary>The group keeps its members and its restriction under the name Retail.</summary>
    private void CheckRenamedGroup(Samba samba)
    {
        Assert.Equal(["ann@smith.test", "bob@smith.test"], node.Members("smith", "Sales"));
        node.Call(HttpMethod.Patch, "tenants/smith/groups/Sales", new { writers = "members" });
        samba.Change("dn: CN=Sales,BASE\nchangetype: modrdn\nnewrdn: CN=Retail\ndeleteoldrdn: 1");
        node.Sync("smith");
        Assert.Equal(["ann@smith.test", "bob@smith.test"], node.Members("smith", "Retail"));
        Assert.Equal("550", node.Rcpt("sales@smith.test"));
    }

    private static string User(string name, string account, string more = "") =>
        $"dn: CN={name},BASE\nobjectClass: user\nsAMAccountName: {account}\nuserAccountControl: 512\n"
        + $"unicodePwd:: {Convert.ToBase64String(Encoding.Unicode.GetBytes($"\"{Password}\""))}\n{more}\n\n";
}
