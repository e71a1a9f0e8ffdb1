using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.Sharing;

/// <summary>Real clients use shared folders. In a cluster, the other party is connected to another node.</summary>
[Trait("Group", "sharing")]
public abstract class SharingClientScenarios(SharingHost host)
{
    [Fact]
    public void Mbsync_synchronizes_a_shared_folder_in_both_directions()
    {
        Tool.Require("mbsync");
        int reader = host.NextUser();
        using ImapUser owner = new(host.OwnersImap, host.NextUser());
        owner.Ok(ImapUser.Append("Archive", "first"));
        owner.Ok(ImapUser.Append("Archive", "second"));
        owner.Ok(ImapUser.Append("Sent", "read only"));
        owner.Ok($"SETACL Archive {Node.User(reader)} lrswite");
        owner.Ok($"SETACL Sent {Node.User(reader)} lr");
        string root = $"Other Users/{owner.Address}";
        using Workplace workplace = new();
        Mbsync mbsync = new(workplace.Folder, host.ReadersImap, host.ReadersCertificate, reader);

        mbsync.Run();
        Assert.Equal(["first", "second"], mbsync.Subjects($"{root}/Archive"));
        Assert.Equal(["read only"], mbsync.Subjects($"{root}/Sent"));

        mbsync.Add($"{root}/Archive", "third");
        mbsync.Flag($"{root}/Archive", "first", "T");
        mbsync.Run();
        owner.Ok("SELECT Archive");
        Assert.Equal(["second", "third"], Subjects(owner));
    }

    [Fact]
    public void Thunderbird_shows_new_shares_and_deletes_only_where_it_may()
    {
        Tool.RequireRoot();
        Tool.Require("thunderbird", "ip", "python3");
        int reader = host.NextUser();
        using ImapUser owner = new(host.OwnersImap, host.NextUser());
        owner.Ok(ImapUser.Append("Archive", "unwanted"));
        owner.Ok(ImapUser.Append("Sent", "kept"));
        owner.Ok($"SETACL Archive {Node.User(reader)} lrswite");
        owner.Ok($"SETACL Sent {Node.User(reader)} lrs");
        using Workplace workplace = new();

        ToolResult result = Tool.TryInHome(
            "python3", workplace.Folder, "-B",
            Path.Combine(Programs.Root, "tests/Integration/Support/thunderbird_shares.py"), workplace.File("profile"),
            $"{host.ReadersImap.Address}", $"{host.ReadersImap.Port}", Node.User(reader), Node.Password(reader), "2");

        Assert.Equal("Archive: deleted unwanted; Sent: cannot delete kept\n", result.Output);
        Assert.Contains("(MESSAGES 0)", owner.Ok("STATUS Archive (MESSAGES)"), StringComparison.Ordinal);
        using ImapUser own = new(host.OwnersImap, reader);
        own.Ok("SELECT Trash");
        Assert.Equal(["unwanted"], Subjects(own));
    }

    [Fact]
    public async Task Roundcube_grants_with_its_acl_plugin_and_reads_a_shared_folder()
    {
        int user = host.NextUser();
        using ImapUser other = new(host.OwnersImap, host.NextUser());
        other.Ok(ImapUser.Append("Archive", "from a colleague"));
        other.Ok($"SETACL Archive {Node.User(user)} lrs");
        using Workplace workplace = new();
        using RoundcubeServer server = new(
            workplace, host.ReadersImap, host.ReadersNode.Endpoint("submission"),
            more: "$config['plugins'][] = 'acl';");
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        Roundcube roundcube = await Roundcube.LogInAsync(browser, server.Address, user);

        Assert.Equal(["from a colleague"], await roundcube.ListAsync(other.Shared("Archive").Trim('"')));
        Assert.Equal("hello", (await roundcube.ReadAsync("from a colleague")).Trim());

        Assert.Equal([other.Address], await roundcube.ShareAsync("Drafts", other.Address));
        Assert.Contains(
            " lrs\n", other.Ok($"MYRIGHTS \"Other Users/{Node.User(user)}/Drafts\""), StringComparison.Ordinal);
    }

    private static IEnumerable<string> Subjects(ImapUser session) => session.Ok("FETCH 1:* BODY.PEEK[HEADER]")
        .Split('\n').Where(line => line.StartsWith("Subject: ", StringComparison.Ordinal)).Select(line => line[9..]);
}

public sealed class SharingClientTests(SharingNode host) : SharingClientScenarios(host), IClassFixture<SharingNode>;

[Collection(nameof(Serial))]
[Trait("Tier", "drill")]
public sealed class SharingClientClusterTests(SharingCluster host)
    : SharingClientScenarios(host), IClassFixture<SharingCluster>;
