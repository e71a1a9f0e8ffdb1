using System.Net;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Sharing;

/// <summary>Plays seeded ACL commands against this server and against Dovecot, and compares each answer.</summary>
[Trait("Group", "sharing")]
public sealed partial class AclBesideDovecotTests(ITestOutputHelper output)
{
    private const int Users = 3;
    private const int Steps = 400;

    private static readonly string[] Folders = ["INBOX", "a", "a/b", "a/b/c", "d"];
    private static readonly string[] Flags = [@"\Seen", @"\Deleted", @"\Flagged", "$Work"];

    [Fact]
    [Trait("Tier", "drill")]
    public void Seeded_commands_get_the_answers_of_Dovecot()
    {
        int seed = TestSeed.Get(2);
        output.WriteLine($"MAILCLUSTER_SEED={seed}");
        Random random = new(seed);
        using Workplace ourPlace = new();
        using Workplace theirPlace = new();
        using Dovecot dovecot = new(theirPlace, hasImap: true, settings: WithAcl(theirPlace));
        NodeSettings settings = new(ourPlace) { SeedUsers = Users };
        ImapNode.Configure(settings);
        using Node node = Node.Start(settings);
        List<string> differences = [];
        HashSet<string> seen = [];

        Step[] start = [new(1, ["CREATE a", "CREATE a/b", "CREATE d"])];
        foreach (Step step in start.Concat(Enumerable.Range(0, Steps).Select(_ => NextStep(random))))
        {
            string ours = Play(node.Endpoint("imaps"), step, Node.Password(step.User));
            string theirs = Play(dovecot.Imap, step, Dovecot.Password);
            output.WriteLine($"{step.User}: {string.Join(" | ", step.Commands).ReplaceLineEndings(" ")} -> {ours}");
            seen.Add($"{step.Commands[0].Split(' ')[0]} {ours.Contains("NO", StringComparison.Ordinal)}");
            if (ours != theirs)
            {
                differences.Add($"{step.User}: {string.Join(" | ", step.Commands)}\n ours: {ours}\n Dovecot: {theirs}");
            }
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
        Assert.True(seen.Count >= 18, $"Too few commands both succeed and fail: {string.Join(", ", seen)}");
    }

    /// <summary>User 1 owns the folders.</summary>
    private static Step NextStep(Random random)
    {
        int kind = random.Next(16);
        int user = kind is < 3 or 13 ? 1 : random.Next(1, Users + 1);
        string Name(string folder) => user == 1 ? folder : $"\"Other Users/{Node.User(1)}/{folder}\"";
        string folder = Name(Folders[random.Next(Folders.Length)]);
        string grantee = Node.User(random.Next(2, Users + 1));
        string flags = string.Join(' ', Flags.Where(_ => random.Next(2) == 0));

        // Every grant has "l". Without it we hide a folder in every reply, whereas Dovecot hides it only in LIST.
        string rights = string.Concat("rswipkxteacd".Where(right => random.Next(right == 'r' ? 6 : 2) > 0));
        return new(user, kind switch
        {
            0 or 1 or 3 => [$"SETACL {folder} {grantee} {(random.Next(3) == 0 ? "+" : "")}l{rights}"],
            2 => [$"SETACL {folder} {grantee} -{rights[..Math.Min(rights.Length, 3)]}p"],
            4 => [$"DELETEACL {folder} {grantee}"],
            5 => [$"GETACL {folder}"],
            6 => [$"MYRIGHTS {folder}"],
            7 => ["LIST \"\" \"Other Users/*\""],
            8 => [$"STATUS {folder} (MESSAGES UNSEEN)"],
            9 or 10 => [ImapUser.Append(folder, "x", flags)],
            11 => [$"SELECT {folder}", "UID FETCH 1:* FLAGS"],
            12 => [$"SELECT {folder}", $"UID STORE 1:* +FLAGS.SILENT ({flags})", "UID FETCH 1:* FLAGS", "CLOSE"],

            // Only the owner asks, because Dovecot does not demand the right "a" as RFC 4314 §4 does.
            13 => [$"LISTRIGHTS a {grantee}"],
            14 => [$"CREATE {Name("a/b/c")}"],
            _ => [$"DELETE {Name("a/b/c")}"],
        });
    }

    /// <summary>Each step has a new session, because Dovecot caches rights (RFC 4314 §5.1.1).</summary>
    private static string Play(IPEndPoint server, Step step, string password)
    {
        using ImapUser session = new(server, Node.User(step.User), password);
        List<string> answers = [];
        foreach (string command in step.Commands)
        {
            string[] lines = session.Ask(command).Split('\n');

            // RFC 4314 §4 wants NO for a STORE without any of its rights, but Dovecot says OK. The flags are compared.
            if (!command.StartsWith("UID STORE", StringComparison.Ordinal))
            {
                answers.AddRange(lines.Select(Essence).OfType<string>().Order(StringComparer.Ordinal));
                if (!lines[^1].StartsWith("t OK", StringComparison.Ordinal))
                {
                    break;
                }
            }
        }

        return string.Join("; ", answers);
    }

    /// <summary>Returns what a response says about rights, in a form that does not depend on order.</summary>
    private static string? Essence(string line)
    {
        string[] words = [.. Word().Matches(line).Select(word => word.Value.Trim('"'))];
        static string Sorted(IEnumerable<string> all) => string.Join(' ', all.Order(StringComparer.Ordinal));
        static string Letters(string rights) => string.Concat(rights.Order());
        return words switch
        {
            ["t", "OK", "READ-ONLY" or "READ-WRITE", ..] => $"OK {words[2]}",
            ["t", "OK", ..] => "OK",
            ["t", "NO", "NOPERM" or "ALREADYEXISTS" or "TRYCREATE", ..] => $"NO {words[2]}",
            ["t", var status, ..] => status,
            ["*", "MYRIGHTS", _, var rights] => Letters(rights),
            ["*", "ACL", _, .. var entries] => Sorted(entries.Chunk(2).Select(entry => entry[0] + Letters(entry[1]))),
            ["*", "LISTRIGHTS", _, .. var rest] => Sorted(rest),
            ["*", "STATUS", _, .. var items] => string.Join(' ', items),
            ["*", "LIST", .., var name] when !line.Contains(@"\Noselect", StringComparison.Ordinal) => name,
            ["*", "OK", "PERMANENTFLAGS", ..] => Sorted(words.Where(word => word.StartsWith('\\'))),
            ["*", var number, "FETCH", ..] => $"{number} {Sorted(words.Intersect(Flags))}",
            _ => null,
        };
    }

    private static string WithAcl(Workplace workplace) => $$"""
        mail_location = maildir:{{workplace.File("mail")}}/%u:LAYOUT=fs
        mail_plugins = acl
        mail_shared_explicit_inbox = yes
        mail_fsync = never
        protocol imap {
          mail_plugins = acl imap_acl
        }
        namespace inbox {
          inbox = yes
          separator = /
        }
        namespace others {
          type = shared
          separator = /
          prefix = "Other Users/%%u/"
          location = maildir:{{workplace.File("mail")}}/%%u:LAYOUT=fs
          subscriptions = no
          list = children
        }
        plugin {
          acl = vfile
          acl_shared_dict = file:{{workplace.File("mail")}}/shares
        }
        """;

    [GeneratedRegex("""
        "[^"]*"|[^ ()\[\]]+
        """)]
    private static partial Regex Word();

    private sealed record Step(int User, string[] Commands);
}
