using System.Diagnostics;
using System.Text.RegularExpressions;
using MailCluster.Shared.Sieve;
using Xunit;

namespace MailCluster.Shared.Tests.Sieve;

/// <summary>Compares the interpreter with Dovecot's sieve-test, which prints actions without taking them.</summary>
[Trait("Tier", "full")]
public sealed partial class SieveOracleTests : IDisposable
{
    private const string Program = "/usr/bin/sieve-test";
    private const int Scripts = 200;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("sieve-oracle");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task Generated_scripts_take_the_same_actions_as_in_dovecot()
    {
        Assert.SkipUnless(File.Exists(Program), "Install the package dovecot-sieve.");
        var seed = TestSeed.Get();
        Prepare();
        var (random, outcomes) = (new Random(seed), new HashSet<string>());
        for (var number = 0; number < Scripts; number++)
        {
            var script = new SieveGenerator(random).Script();
            var ours = Describe(new SieveRig().Run([SieveRig.Compile(script)]));
            var output = await RunDovecotAsync(number, script);
            Assert.True(
                ours == Describe(output), $"MAILCLUSTER_SEED={seed}\n{script}\n{output}\n{Describe(output)}\n{ours}");
            outcomes.Add(ours);
        }

        Assert.InRange(outcomes.Count, Scripts * 3 / 4, Scripts);
    }

    private static string Describe(SieveResult result) => result.Error is not null ? "error" : Sorted(
        result.Actions.Select(action => action switch
        {
            SieveAction.Store store => Stored(store.Folder, store.Flags),
            SieveAction.Redirect redirect => $"redirect {redirect.Address}",
            SieveAction.Reject => "reject",
            _ => "",
        }));

    private static string Describe(string output) => !output.Contains("Performed actions", StringComparison.Ordinal)
        ? "error"
        : Sorted(Action().Matches(output).Select(match => match.Groups["folder"].Success
            ? Stored(match.Groups["folder"].Value, match.Groups["flags"].Value.Split(' '))
            : match.Groups["to"].Success ? $"redirect {match.Groups["to"]}" : "reject"));

    private static string Stored(string folder, IEnumerable<string> flags) =>
        $"{folder}({Sorted(flags.Select(flag => flag.ToLowerInvariant()))})";

    private static string Sorted(IEnumerable<string> items) =>
        string.Join(", ", items.Where(item => item.Length > 0).Order(StringComparer.Ordinal));

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);

    private void Prepare()
    {
        // As root, sieve-test runs as the user "nobody", who must be able to write here.
        if (!OperatingSystem.IsWindows())
        {
            _directory.UnixFileMode = (UnixFileMode)0b111_111_111;
        }

        File.WriteAllText(PathOf("message.eml"), SieveRig.Message);
        File.WriteAllText(PathOf("dovecot.conf"), $$"""
            {{(Environment.IsPrivilegedProcess ? "mail_uid = nobody\nmail_gid = nogroup" : "")}}
            first_valid_uid = 1
            base_dir = {{PathOf("run")}}
            mail_location = maildir:{{PathOf("mail")}}
            postmaster_address = postmaster@example.test
            ssl = no
            plugin {
              sieve_extensions = +editheader
              sieve_max_actions = 64
            }

            """);
    }

    private async Task<string> RunDovecotAsync(int number, string script)
    {
        var (path, cancellationToken) = (PathOf($"{number}.sieve"), TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(path, script, cancellationToken);
        string[] arguments =
        [
            "-c", PathOf("dovecot.conf"), "-f", SieveRig.From, "-a", SieveRig.To, "-r", SieveRig.To, path,
            PathOf("message.eml"),
        ];
        using var process = Process.Start(
            new ProcessStartInfo(Program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var errors = process.StandardError.ReadToEndAsync(cancellationToken);
        return await process.StandardOutput.ReadToEndAsync(cancellationToken) + await errors;
    }

    [GeneratedRegex(
        @"\* (?:store message in folder: (?<folder>.*)(?:\s+\+ preserve.*)?(?:\s+\+ add IMAP flags: (?<flags>.*))?"
        + "|redirect message to: <(?<to>.*)>|reject message)")]
    private static partial Regex Action();
}
