using System.Text;
using MailCluster.Shared.Sieve;
using Xunit;

namespace MailCluster.Shared.Tests.Sieve;

/// <summary>Commands and their results. Single quotes in the data stand for double quotes.</summary>
public sealed class SieveActionTests
{
    private readonly SieveRig _rig = new();

    [Theory]
    [InlineData("", "keep")]
    [InlineData("fileinto 'A'; fileinto 'A'; stop; fileinto 'B';", "A")]
    [InlineData("fileinto :copy 'A'; redirect :copy 'Cy <cy@b.test>';", "A; redirect cy@b.test; keep")]
    [InlineData("keep; fileinto 'inbox';", "keep")]
    [InlineData("fileinto :copy 'inbox';", "keep")]
    [InlineData("discard; fileinto 'A';", "discard; A")]
    [InlineData("if false { discard; } elsif true { fileinto 'A'; } else { fileinto 'B'; }", "A")]
    [InlineData(@"addflag ['\\seen a', 'A', '\\Recent', 'b(']; fileinto 'A'; setflag 'c'; keep;", @"A \Seen a; keep c")]
    [InlineData("addflag 'a b'; removeflag 'A'; if hasflag 'x B' { addflag 'c'; }", "keep b c")]
    [InlineData("addflag 'v' 'a'; fileinto :flags '${v} b' 'A'; keep;", "A a b; keep")]
    [InlineData("if header :matches 'subject' '[*] ?*e *' { fileinto '${1}-${2}-${3}${9}'; }", "offers-G-rüß")]
    [InlineData(
        "if address :regex 'from' '(x)?(.*)@' { set :upperfirst :lower 'A' '${1}${2}B'; } fileinto '${a}';", "Bobb")]
    [InlineData("set :length 'n' 'Grüße'; set :encodeurl 'u' 'a ü'; fileinto '${n}${u}${';", "5a%20%C3%BC${")]
    [InlineData("if ihave 'enclose' { enclose 'text'; } else { fileinto 'A'; }", "A")]
    [InlineData(
        "addheader 'X-A' '1'; deleteheader 'to'; if allof (exists 'x-a', not exists 'to') { discard; }", "discard")]
    [InlineData("vacation 'Away'; notify 'mailto:a@b.test'; notify 'mailto:A@b.test';", "vacation; notify; keep")]
    public void A_script_produces_the_expected_actions(string script, string expected)
    {
        var result = Run(script);
        Assert.Null(result.Error);
        Assert.Equal(expected, SieveRig.Describe(result));
    }

    [Theory]
    [InlineData("fileinto 'A'; reject 'No';", "cannot be used together")]
    [InlineData("ereject 'No'; vacation 'Away';", "cannot be used together")]
    [InlineData("vacation 'A'; vacation 'B';", "only once")]
    [InlineData("discard; set 'a' 'nobody'; redirect '${a}';", "not a valid mail address")]
    [InlineData("addflag 'a'; fileinto '${unset}';", "not a valid folder name")]
    [InlineData("if not ihave 'enclose' { enclose 'text'; }", "not a known command")]
    [InlineData("include 'missing';", "does not exist")]
    [InlineData("set 'a' '1'; global 'a';", "before it was declared")]
    public void A_failing_script_keeps_the_message_and_says_why(string script, string cause)
    {
        var result = Run(script);
        Assert.Equal("keep", SieveRig.Describe(result));
        Assert.Contains(cause, result.Error?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("redirect 'a#@b.test';", 11, "more than 10 addresses")]
    [InlineData("notify 'mailto:a#@b.test';", 11, "more than 10 addresses")]
    [InlineData("fileinto 'A#';", 65, "more than 64 actions")]
    [InlineData("addheader 'A' '#';", 257, "more than 256 times")]
    [InlineData("set 'a#' '';", 1025, "more than 1024 variables")]
    [InlineData("if duplicate :uniqueid '#' { }", 17, "more than 16")]
    [InlineData("set 'a' 'x${a}${a}';", 5000, "takes too long")]
    public void A_run_beyond_a_limit_fails(string command, int count, string cause)
    {
        var commands = Enumerable.Range(0, count).Select(n => string.Join($"{n}", command.Split('#')));
        var result = Run(string.Concat(commands));
        Assert.Equal("keep", SieveRig.Describe(result));
        Assert.Contains(cause, result.Error?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Included_scripts_share_only_global_variables()
    {
        _rig.Included["part"] = "global \"g\"; set \"g\" \"${own}1\"; include :once \"part\"; return; discard;";
        var result = Run("set 'own' 'x'; include 'part'; include :optional 'none'; fileinto '${global.g}${g}';");
        Assert.Equal("1", SieveRig.Describe(result));
    }

    [Fact]
    public void Recursion_is_reported_in_the_script_that_closes_the_loop()
    {
        (_rig.Included["a"], _rig.Included["b"]) = ("include \"b\";", "\ninclude \"a\";");
        Assert.Equal(
            new("b", 5, "The script \"a\" includes itself, directly or indirectly."), Run("include 'a';").Error);
    }

    [Fact]
    public void Includes_that_double_at_each_level_are_stopped()
    {
        for (var level = 0; level < 9; level++)
        {
            _rig.Included[$"{level}"] = string.Concat(Enumerable.Repeat($"include :optional \"{level + 1}\";", 9));
        }

        Assert.Contains("More than 255", Run("include '0';").Error?.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("addflag 'a'; stop;", "fileinto 'B';", "B a")]
    [InlineData("fileinto 'A';", "fileinto 'B';", "A")]
    [InlineData("fileinto 'A'; keep;", "discard;", "A; discard")]
    [InlineData("redirect :copy 'a@b.test';", "discard; error 'no';", "redirect a@b.test; keep")]
    public void The_next_script_runs_only_on_a_kept_message(string first, string second, string expected) =>
        Assert.Equal(expected, SieveRig.Describe(Run(first, second)));

    [Fact]
    public void Each_action_has_the_header_as_it_was_then_and_line_breaks_start_no_field()
    {
        var result = Run(
            "fileinto 'A'; deleteheader 'received'; deleteheader :contains 'subject' 'shop'; "
            + "addheader 'X-A' 'one\nBcc: two'; addheader :last 'X-B' 'ü'; keep;");
        Assert.Null(((SieveAction.Store)result.Actions[0]).Header);
        var header = SieveRig.Message[..(SieveRig.Message.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 2)]
            .Replace("Subject: [offers] Grüße from the shop\r\n", "", StringComparison.Ordinal);
        Assert.Equal(
            $"X-A: one Bcc: two\r\n{header}X-B: =?utf-8?B?w7w=?=\r\n",
            Encoding.UTF8.GetString(((SieveAction.Store)result.Actions[1]).Header!.ToBytes()));
    }

    [Fact]
    public void A_vacation_subject_is_one_line_and_variables_do_not_change_the_handle()
    {
        SieveAction.Vacation Reply(string value) => (SieveAction.Vacation)Run(
            $"set 'v' '{value}'; vacation :days 0 :subject '${{v}}' :addresses ['A <a@b.test>', 'b'] 'Away';")
            .Actions[0];
        var reply = Reply("one\nBcc: two");
        Assert.Equal(("one Bcc: two", TimeSpan.FromDays(1)), (reply.Subject, reply.Interval));
        Assert.Equal(["a@b.test"], reply.Addresses);
        Assert.Equal(reply.Handle, Reply("other").Handle);
        Assert.NotEqual(reply.Handle, ((SieveAction.Vacation)Run("vacation 'Away';").Actions[0]).Handle);
    }

    private SieveResult Run(params string[] scripts) =>
        _rig.Run([.. scripts.Select(script => script.Replace('\'', '"'))]);
}
