using System.Net;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Imap;

/// <summary>
/// The same dialogues against this server and Dovecot. Dialogues/differences.txt lists each difference with the clause
/// that allows it.
/// </summary>
[Trait("Group", "quick")]
[Trait("Tier", "full")]
public sealed class ImapBesideDovecotTests
{
    private static readonly string[] SpecialFolders = ["Archive", "Drafts", "Junk", "Sent", "Trash"];

    [Fact]
    public async Task Each_difference_from_Dovecot_is_explained_by_a_clause()
    {
        ImapScript[] scripts = [.. ImapScript.All()];
        using Workplace ourPlace = new();
        using Workplace theirPlace = new();
        NodeSettings settings = new(ourPlace) { SeedUsers = scripts.Length };
        ImapNode.Configure(settings);
        using Dovecot dovecot = new(theirPlace, hasImap: true, settings: SetUpLikeOurs(theirPlace));
        Task<List<string>[][]> playing = Task.Run(() => Play(scripts, dovecot.Imap, _ => Dovecot.Password));
        using Node node = Node.Start(settings);
        List<string>[][] ours = Play(scripts, node.Endpoint("imaps"), Node.Password);
        List<string>[][] theirs = await playing;

        string[] found =
        [
            .. scripts.SelectMany((script, s) => script.Steps.SelectMany((step, n) =>
                Differences(ours[s][n], theirs[s][n]).Select(line => $"{script.Name} | {step.Command} | {line}"))),
        ];
        string[] listed = [.. Listed()];
        string[] faults =
        [
            .. found.Where(line => !listed.Any(entry => Matches(entry, line))).Select(line => $"not listed: {line}"),
            .. listed.Where(entry => !found.Any(line => Matches(entry, line))).Select(entry => $"is gone: {entry}"),
        ];
        Assert.True(faults.Length == 0, string.Join('\n', faults));
    }

    /// <summary>Returns the replies to each step of each script. Each script has its own user.</summary>
    private static List<string>[][] Play(ImapScript[] scripts, IPEndPoint server, Func<int, string> password) =>
    [
        .. scripts.AsParallel().AsOrdered().WithDegreeOfParallelism(4).Select((script, index) =>
        {
            using ImapPlayer player = new(server, Node.User(index + 1), password(index + 1));
            return script.Steps.Select(step => ImapReplies.Normalize(player.Play(step))).ToArray();
        }),
    ];

    private static IEnumerable<string> Differences(List<string> ours, List<string> theirs)
    {
        List<string> onlyTheirs = [.. theirs];
        string[] onlyOurs = [.. ours.Where(line => !onlyTheirs.Remove(line))];
        return onlyOurs.Select(line => $"ours: {line}").Concat(onlyTheirs.Select(line => $"dovecot: {line}"));
    }

    private static IEnumerable<string> Listed() =>
        File.ReadAllText(Path.Combine(ImapScript.Folder, "differences.txt")).Split("\n\n").Skip(1).SelectMany(block =>
        {
            Assert.Matches(@"^# RFC \d+ §\d", block);
            return block.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line[0] != '#');
        });

    private static bool Matches(string entry, string line) => entry.Contains('…', StringComparison.Ordinal)
        ? Regex.IsMatch(line, $"^{string.Join(".*", entry.Split('…').Select(Regex.Escape))}$") : entry == line;

    private static string SetUpLikeOurs(Workplace workplace) => $$"""
        mail_location = sdbox:{{workplace.File("mail")}}/%u
        mail_fsync = never
        import_environment = TZ=UTC
        mail_plugins = quota
        mail_attribute_dict = file:%h/attributes
        protocol imap {
          imap_metadata = yes
          mail_plugins = quota imap_quota imap_zlib
        }
        plugin {
          quota = count:
          quota_vsizes = yes
        }
        service imap-login {
          service_count = 0
        }
        namespace inbox {
          inbox = yes
          separator = /
          {{string.Concat(SpecialFolders.Select(use => $"mailbox {use} {{\nspecial_use = \\{use}\n}}\n"))}}
        }
        """;
}
