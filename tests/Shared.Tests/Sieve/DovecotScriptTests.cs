using System.Text;
using MailCluster.Shared.Sieve;
using Xunit;

namespace MailCluster.Shared.Tests.Sieve;

public sealed class DovecotScriptTests
{
    [Theory]
    [InlineData("addflag \"\\\\Seen\"; mark; fileinto \"A\";", "A \\Seen \\Flagged")]
    [InlineData("setflag \"\\\\flagged B\"; unmark;", "keep B")]
    public void Imapflags_sets_flags(string script, string expected) => Assert.Equal(
        expected, SieveRig.Describe(Run("require [\"imapflags\", \"fileinto\"];" + script)));

    [Fact]
    public void The_old_notify_fills_its_placeholders()
    {
        var notify = Assert.Single(Run("""
            require "notify";
            notify :method "mailto" :options ["a@b.test", "c@d.test"] :high
                :message "$Subject$|$env-from$|$text[7]$|$other$";
            """).Actions.OfType<SieveAction.Notify>());

        Assert.Equal(["a@b.test", "c@d.test"], notify.Target.To);
        Assert.Equal(
            (1, $"[offers] Grüße from the shop|{SieveRig.From}|Buy two|$other$"),
            (notify.Importance, notify.Target.Body));
    }

    [Theory]
    [InlineData("denotify;", "")]
    [InlineData("denotify :low;", "two")]
    [InlineData("denotify :matches \"t*\";", "one")]
    [InlineData("denotify :is \"two\" :high; notify;", "one two")]
    public void Denotify_cancels_by_id_and_priority(string script, string left) => Assert.Equal(
        left,
        string.Join(' ', Run("""
            require "notify";
            notify :id "one" :options "a@b.test" :low; notify :id "two" :options "c@d.test";
            """ + script).Actions.OfType<SieveAction.Notify>().Select(static notify => notify.Id)));

    [Fact]
    public void Comments_may_be_in_Latin_1()
    {
        var source = Encoding.Latin1.GetBytes("require \"reject\"; # Grüße\n/* für */ reject text: # süß\nNo\n.\n;");
        var script = SieveScript.Compile("main", SieveLevel.User, source, out _);
        Assert.Equal("reject No\r\n", SieveRig.Describe(new SieveRig().Run([script!])));
    }

    [Theory]
    [InlineData("Lists.dev", "Lists Lists/dev", "Lists/dev")]
    [InlineData("Lists.dev", "Lists Lists/dev Lists.dev", "Lists.dev")]
    [InlineData("inbox.Lists.dev", "Lists Lists/dev", "Lists/dev")]
    [InlineData("INBOX.Lists", "INBOX/Lists Lists", "INBOX/Lists")]
    [InlineData("Lists.ops.2026", "Lists", "Lists/ops/2026")]
    [InlineData("INBOX.Lists.ops", "Lists INBOX/Other", "Lists/ops")]
    [InlineData("INBOX.Lists.ops", "INBOX/Lists", "INBOX/Lists/ops")]
    [InlineData("INBOX.New", "Sent", "New")]
    [InlineData("INBOX.New", "INBOX/Old", "INBOX/New")]
    [InlineData("example.com", "Lists", "example.com")]
    [InlineData("Lists/example.com", "Lists", "Lists/example.com")]
    [InlineData("Lists..a", "Lists", "Lists..a")]
    public void A_dotted_name_leads_to_the_folder_with_those_levels(string written, string folders, string meant) =>
        Assert.Equal(meant, SieveFolderNames.Resolve(written, ["INBOX", .. folders.Split(' ')]));

    [Fact]
    public void Tests_find_a_folder_by_its_dotted_name() =>
        Assert.Equal("discard", SieveRig.Describe(new SieveRig().Run(
            """if allof (mailboxexists "INBOX.Spam", specialuse_exists "INBOX.Spam" "\\Junk") { discard; }""")));

    /// <summary>The user's script uses up a limit, and then makes the caller run the scripts again.</summary>
    [Fact]
    public void A_later_script_cannot_make_an_earlier_one_fail_when_the_run_is_repeated()
    {
        var tenant = SieveRig.Compile(SieveRig.Require + "include :optional \"a\"; redirect :copy \"a@b.test\";");
        var user = SieveRig.Compile(SieveRig.Require
            + string.Concat(Enumerable.Range(0, 300).Select(static number => $"include :optional \"{number}\";")));

        var result = new SieveRig().Run([tenant with { Level = SieveLevel.Tenant }, user]);

        Assert.Equal("redirect a@b.test; keep", SieveRig.Describe(result));
        Assert.Contains("scripts are included", result.Error!.Message, StringComparison.Ordinal);
    }

    private static SieveResult Run(string script) => new SieveRig().Run([SieveRig.Compile(script)]);
}
