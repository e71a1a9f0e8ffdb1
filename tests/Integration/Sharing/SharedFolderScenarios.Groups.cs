using Xunit;

namespace MailCluster.Integration.Sharing;

/// <summary>Rights that come from a group.</summary>
public abstract partial class SharedFolderScenarios
{
    [Fact]
    public void A_group_shows_nothing_until_it_gets_a_grant_and_the_namespace_is_listed_once()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        string group = AddGroup(reader);
        Assert.DoesNotContain("Other Users", reader.Ok("LIST \"\" *"), StringComparison.Ordinal);

        owner.Ok($"SETACL INBOX ${group} lr");
        owner.Ok($"SETACL INBOX {reader.Address} ls");
        owner.Ok($"SETACL Sent ${group} lr");

        Assert.Single(reader.Ok("LIST \"\" %").Split('\n'), line => line.EndsWith("Users\"", StringComparison.Ordinal));
        Assert.Equal(
            [owner.Shared("INBOX").Trim('"'), owner.Shared("Sent").Trim('"')], reader.Names("LSUB \"\" Other*"));
        Assert.Contains("\" lrs\n", reader.Ok($"MYRIGHTS {owner.Shared("INBOX")}"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_who_leaves_the_group_loses_its_folders_while_the_others_keep_them()
    {
        (ImapUser owner, ImapUser leaving) = Pair();
        ImapUser staying = Pair().Reader, silent = Keep(host.Again(leaving));
        string group = AddGroup(leaving, staying);
        owner.Ok($"SETACL INBOX ${group} lr");
        Assert.All([leaving, staying, silent], member => member.Ok($"SELECT {owner.Shared("INBOX")}"));
        leaving.Idle();
        staying.Idle();

        host.OwnersNode.Admin("group", "remove-member", group, leaving.Address, "--tenant", "demo");

        Assert.Equal(Withdrawn, silent.Ask("NOOP"));
        Assert.Equal(Withdrawn, leaving.ReadReply());
        owner.Ok(ImapUser.Append("INBOX", "news"));
        Assert.Equal("* 1 EXISTS", staying.ReadLine());
    }

    private string AddGroup(params ImapUser[] members)
    {
        string name = $"team-{members[0].Address.Split('@')[0]}";
        host.Admin(["group", "add", name, "--tenant", "demo", .. members.Select(member => member.Address)]);
        return name;
    }
}
