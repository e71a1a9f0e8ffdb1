using MailCluster.Import;
using MailCluster.Import.Acls;
using MailCluster.Shared.Sharing;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

public sealed class AclTests
{
    [Theory]
    [InlineData("# comment\r\n\r\nuser=Bob lr\r\nowner lrwstipekxa\r\n", "bob@x.test=lr", 0)]
    [InlineData("user=ann lrwa\nuser=ann@x.test l\nanyone lr", "anyone=lr", 0)]
    [InlineData("\"group=Sales team\" lr :write-seen insert", "$sales team=lrsi", 0)]
    [InlineData("user=old :lookup,read", "new@x.test=lr", 0)]
    [InlineData("anonymous l\nauthenticated lr", "anyone=lr", 0)]
    [InlineData("group=a lr\ngroup=b lri\nuser=bob lriw", "$a=lr $b=lri bob@x.test=lrwi", 0)]
    [InlineData("group=a lri\nuser=bob l", "$a=l bob@x.test=l", 1)]
    [InlineData("anyone lr\nuser=bob", "", 1)]
    [InlineData("user=bob lr\ngroup-override=off", "", 1)]
    [InlineData("user=bob lr\nuser=cy lr\n-user=bob@x.test r", "bob@x.test=l cy@x.test=lr", 2)]
    [InlineData("user=bob lri\n-anyone i", "bob@x.test=lr", 2)]
    [InlineData("user=bob rw", "bob@x.test=rw", 1)]
    public void A_file_gives_nobody_more_rights_than_dovecot(string file, string expected, int warningCount)
    {
        List<string> warnings = [];

        var grants = new AclTranslation("ann@x.test", new Dictionary<string, string> { ["old"] = "new@x.test" })
            .Translate(DovecotAclFile.Parse(file), warnings.Add);

        Assert.Equal(expected, string.Join(' ', grants.Select(one => $"{one.Key}={RightsText.Format(one.Value)}")));
        Assert.Equal(warningCount, warnings.Count);
    }

    [Theory]
    [InlineData("bob lr")]
    [InlineData("user=bob lrz")]
    [InlineData("user=bob l r")]
    [InlineData("user=bob :everything")]
    [InlineData("\"user=bob lr")]
    public void An_invalid_line_refuses_the_whole_file(string line) =>
        Assert.Throws<FolderFault>(() => DovecotAclFile.Parse($"anyone lr\n{line}\n"));

    [Theory]
    [InlineData("bob", "lrkc", "User bob False lrk")]
    [InlineData("$sales", "lrtd", "Group sales False lrt")]
    [InlineData("group:sales", "lrd9", "Group sales False lrte")]
    [InlineData("-!$off", "r", "GroupOverride off True r")]
    [InlineData("#anyone", "l", "Anyone  False l")]
    public void An_imap_entry_gains_no_rights_from_the_obsolete_letters(string name, string letters, string expected)
    {
        var entry = AclEntry.OfImap(name, letters);

        Assert.Equal(expected, $"{entry.Subject} {entry.Name} {entry.IsNegative} {RightsText.Format(entry.Rights)}");
    }
}
