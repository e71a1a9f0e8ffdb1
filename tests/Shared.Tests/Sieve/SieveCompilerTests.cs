using System.Text;
using MailCluster.Shared.Sieve;
using Xunit;

namespace MailCluster.Shared.Tests.Sieve;

public sealed class SieveCompilerTests
{
    [Theory]
    [InlineData("keep;\nfileinto \"a\";", 2, "needs require \"fileinto\"")]
    [InlineData("keep;\nrequire \"copy\";", 2, "must come before")]
    [InlineData("require \"enclose\";", 1, "\"enclose\" is not supported")]
    [InlineData("require \"imap4flags\"; mark;", 1, "needs require \"imapflags\"")]
    [InlineData("require \"notify\"; notify :method \"sms\";", 1, "notification method")]
    [InlineData("require \"notify\"; notify :options \"123\";", 1, "not a valid mail address")]
    [InlineData("require \"mime\"; if exists :anychild \"a\" { }", 1, "needs \":mime\"")]
    [InlineData("require \"foreverypart\"; foreverypart { }\nbreak;", 2, "must be inside")]
    [InlineData("require \"foreverypart\"; foreverypart { break :name \"a\"; }", 1, "No enclosing loop")]
    [InlineData("\n\nkeep\nstop;", 3, "semicolon")]
    [InlineData("keep", 1, "Expected \";\"")]
    [InlineData("if true {\nkeep;\n", 1, "not closed")]
    [InlineData("keep;\nelse { }", 2, "must follow")]
    [InlineData("if (true) { }", 1, "without parentheses")]
    [InlineData("if anyof true { }", 1, "list of tests")]
    [InlineData("if true;", 1, "needs a block")]
    [InlineData("\nif header \"a\" :is \"b\" { }", 2, "must come before")]
    [InlineData("if header :is :contains \"a\" \"b\" { }", 1, "cannot be used together")]
    [InlineData("if header \"a\" { }", 1, "takes 2 arguments, but has 1")]
    [InlineData("if header :comparator \"i;unicode\" \"a\" \"b\" { }", 1, "not supported")]
    [InlineData("if address \"subject\" \"b\" { }", 1, "has no addresses")]
    [InlineData("if size 3 { }", 1, ":over")]
    [InlineData("if size :over 99999999999G { }", 1, "too large")]
    [InlineData("redirect \"ann at example.test\";", 1, "not a valid mail address")]
    [InlineData("redirect \"a@b.test, c@d.test\";", 1, "not a valid mail address")]
    [InlineData("redirect \"a@b.test\nBcc: c@d.test\";", 1, "not a valid mail address")]
    [InlineData("\nredirect \u201Ca@b.test\u201D;", 2, "straight double quotes")]
    [InlineData("\n/* keep;\n\n", 2, "comment")]
    [InlineData("redirect \"a\n\n", 1, "string")]
    [InlineData("# one\rkeep;", 1, "carriage return")]
    [InlineData("require \"vacation\";\nvacation text:\nAway\n", 2, "only a dot")]
    [InlineData("require \"variables\"; set \"a\" \"${b.c}\";", 1, "namespace")]
    [InlineData("require \"variables\"; set \"1\" \"\";", 1, "variable name")]
    [InlineData("require \"imap4flags\"; addflag \"v\" \"a\";", 1, "require \"variables\"")]
    [InlineData("require \"encoded-character\"; redirect \"${unicode:D800}\";", 1, "Unicode character")]
    [InlineData("require \"index\"; if header :last \"a\" \"b\" { }", 1, ":index")]
    [InlineData("require \"regex\"; if header :regex \"a\" \"(a)\\\\1\" { }", 1, "back-references")]
    [InlineData("require \"regex\"; if header :regex \"a\" \"(a{200}){200}\" { }", 1, "too large")]
    [InlineData("require \"regex\"; if header :regex \"a\" \"(?i)a\" { }", 1, "nothing before")]
    [InlineData("require \"enotify\"; notify \"xmpp:a@b.test\";", 1, "notification method")]
    [InlineData("require \"editheader\"; addheader \"a: b\" \"c\";", 1, "field name")]
    public void An_error_names_its_line_and_cause(string source, int line, string cause)
    {
        var error = ErrorOf(Encoding.UTF8.GetBytes(source));
        Assert.Contains(cause, error.Message, StringComparison.Ordinal);
        Assert.Equal(line, error.Line);
    }

    [Fact]
    public void Line_ends_letter_case_and_a_byte_order_mark_do_not_change_a_script()
    {
        const string Source = "require \"reject\"; # no\nREJECT TEXT: # why\nNot\n..here\n.\n; # no line end";
        string[] forms = [Source, Source.ReplaceLineEndings("\r\n"), "\uFEFF" + Source];
        Assert.All(forms, form => Assert.Equal(
            "reject Not\r\n.here\r\n", SieveRig.Describe(new SieveRig().Run([SieveRig.Compile(form)]))));
    }

    [Fact]
    public void Other_encodings_are_named()
    {
        Assert.Contains("UTF-16", ErrorOf(Encoding.Unicode.GetBytes("\uFEFFkeep;")).Message, StringComparison.Ordinal);
        Assert.Equal(
            new("main", 2, "The script is not valid UTF-8. Save it as UTF-8."),
            ErrorOf(Encoding.Latin1.GetBytes("# Grüße\nif header \"subject\" \"Grüße\" { }")));
    }

    [Theory]
    [InlineData("if true { ", 100_000, "nested")]
    [InlineData("not ", 100_000, "nested")]
    [InlineData("keep;", 300_000, "larger than")]
    [InlineData("if header :regex \"a\" \"b\" { }", 501, "regular expressions")]
    public void A_script_beyond_a_limit_is_refused(string piece, int count, string cause) => Assert.Contains(
        cause,
        ErrorOf(Encoding.UTF8.GetBytes("require \"regex\";" + string.Concat(Enumerable.Repeat(piece, count)))).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Ten_thousand_rules_in_one_chain_compile_and_run()
    {
        var rules = Enumerable.Range(0, 10_000).Select(n => $"elsif address :is \"from\" \"{n}@a.test\" {{ stop; }}");
        var result = new SieveRig().Run($"if false {{ }} {string.Concat(rules)} else {{ fileinto \"Rest\"; }}");
        Assert.Equal("Rest", SieveRig.Describe(result));
    }

    private static SieveError ErrorOf(byte[] source)
    {
        Assert.Null(SieveScript.Compile("main", SieveLevel.User, source, out var error));
        return error!;
    }
}
