using System.Buffers;
using System.Globalization;
using System.Text;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Shared.Tests.Imap;

/// <summary>Tests commands that clients and migration tools send and that Dovecot accepts.</summary>
public sealed class ClientToleranceTests
{
    private const string Message = "{8+}\r\nA: b\r\n\r\n";

    /// <summary>The current time in the transcript peer's session.</summary>
    private const string Now = "2001-09-09 01:46:40Z";

    private readonly List<ImapEffect> _effects = [];
    private readonly ImapTranscriptPeer _peer;

    public ClientToleranceTests() => _peer = new() { Inspect = _effects.AddRange };

    [Theory]
    [InlineData(" 1-jan-2020 10:00:00 -0000", "2020-01-01 10:00:00Z")]
    [InlineData("31-Dec-2016 23:59:60 +0000", "2016-12-31 23:59:59Z")]
    [InlineData("01-Jan-2020 00:00:00 +1500", "2019-12-31 09:00:00Z")]
    [InlineData("01-Jan-2020 00:00:00 -2359", "2020-01-01 23:59:00Z")]
    [InlineData("01-Jan-2020 00:00:00 +0060", "2019-12-31 23:00:00Z")]
    [InlineData("01-Jan-2020 10:00:00 +01:30", "2020-01-01 08:30:00Z")]
    [InlineData("01-Jan-2020 10:00:00 +01", "2020-01-01 09:00:00Z")]
    [InlineData("01-Jan-2020 10:00:00 +0100 (CET)", "2020-01-01 09:00:00Z")]
    [InlineData("01-Jan-2020 10:00:00 GMT", "2020-01-01 10:00:00Z")]
    [InlineData("01-Jan-2020 10:00:00 EST", "2020-01-01 15:00:00Z")]
    [InlineData("01-Jan-2020 10:00:00 ", "2020-01-01 10:00:00Z")]
    [InlineData("01-Jan-1601 00:00:00 +0000", "1601-01-01 00:00:00Z")]
    [InlineData("31-Feb-2020 00:00:00 +0000", Now)]
    [InlineData("00-Jan-2020 00:00:00 +0000", Now)]
    [InlineData("01-Jan-2020 25:61:61 +0000", Now)]
    [InlineData("01-Jan-0000 00:00:00 +0000", Now)]
    [InlineData("01-Jan-0001 00:00:00 +0100", Now)]
    [InlineData("31-Dec-9999 23:59:59 -0100", Now)]
    public void APPEND_accepts_an_irregular_date(string date, string stored)
    {
        Assert.StartsWith("S: a OK", Run($"APPEND INBOX () \"{date}\" {Message}")[^1], StringComparison.Ordinal);

        var put = Assert.IsType<MailboxChange.Put>(_effects.OfType<ImapEffect.Change>().Last().Value);
        var time = DateTimeOffset.FromUnixTimeMilliseconds(put.Messages[0].InternalDate);
        Assert.Equal(stored, time.ToString("u", CultureInfo.InvariantCulture));
    }

    [Theory]
    [InlineData("")]
    [InlineData("01-Jan-2020")]
    [InlineData("01-Mai-2020 00:00:00 +0000")]
    [InlineData("01-Jan-20 00:00:00 +0000")]
    public void APPEND_refuses_text_that_is_no_date(string date) =>
        Assert.StartsWith("S: a BAD", Run($"APPEND INBOX () \"{date}\" {Message}")[^1], StringComparison.Ordinal);

    [Theory]
    [InlineData(@"APPEND INBOX ( \Seen ) " + Message)]
    [InlineData(@"APPEND ""INBOX""(\Seen)""01-Jan-2020 00:00:00 +0000""" + Message + " ")]
    [InlineData("SELECT INBOX ")]
    [InlineData("SELECT INBOX ()")]
    [InlineData("STATUS INBOX ( MESSAGES UNSEEN ) ")]
    [InlineData("STORE 1 +FLAGS ( a b ) ")]
    [InlineData("STORE 1 FLAGS ")]
    [InlineData("UID FETCH 1,2, UID")]
    [InlineData("COPY 1 INBOX ")]
    [InlineData("SEARCH ( ALL )(ALL)")]
    [InlineData(@"SEARCH KEYWORD ""a"" LARGER ""5"" UID ""1:*"" FROM *@example.test SUBJECT 5%")]
    public void Spacing_and_quoting_may_deviate_from_the_grammar(string command) =>
        Assert.StartsWith("S: a OK", Run(command)[^1], StringComparison.Ordinal);

    [Theory]
    [InlineData(@"""50% off""", @"""50% off""")]
    [InlineData("*Important", @"""*Important""")]
    [InlineData(@"a\b", @"""a\\b""")]
    [InlineData("&AMMAnA-bersicht", @"""&AMMAnA-bersicht""")] // UTF-8 that was read as Latin-1
    [InlineData("Entw&,,0-rfe", @"""Entw&,,0-rfe""")] // U+FFFD
    public void A_folder_with_an_unusual_name_can_be_created_listed_and_used(string name, string listed)
    {
        var replies = Run(
            $"CREATE {name}", $"SUBSCRIBE {name}", $"COPY 1 {name}", $"LIST \"\" {name}", $"RENAME {name} 100%");

        Assert.Equal(5, replies.Count(static line => line.StartsWith("S: a OK", StringComparison.Ordinal)));
        Assert.Contains($@"S: * LIST (\HasNoChildren) ""/"" {listed}", replies);
    }

    [Fact]
    public void LIST_takes_the_names_of_500_folders()
    {
        var names = string.Join(' ', Enumerable.Range(0, 499).Select(static number => $"Projects/{number}"));
        Assert.Equal(
            [@"S: * LIST (\HasNoChildren) ""/"" ""INBOX""", "S: a OK LIST completed"],
            Run($"LIST \"\" ({names} inbox)"));
    }

    [Theory]
    [InlineData("ISO-8859-1", "\u00E4", "ä")]
    [InlineData("windows-1251", "\u00E4\u00E0", "да")]
    [InlineData("ISO-2022-JP", "\u001B$BF|K\\\u001B(B", "日本")]
    public void SEARCH_decodes_its_strings_from_the_named_charset(string charset, string bytes, string text)
    {
        Run($"SEARCH CHARSET {charset} SUBJECT {{{bytes.Length}+}}\r\n{bytes}");

        var search = _effects.OfType<ImapEffect.Search>().Single();
        Assert.Equal(text, Assert.IsType<SearchKey.Field>(Assert.Single(search.Keys.Keys)).Text);
    }

    [Fact]
    public void A_command_may_list_100000_UIDs_and_end_in_a_literal()
    {
        var uids = string.Join(',', Enumerable.Range(0, 100_000).Select(static each => 2_000_000_000 + (2 * each)));
        Assert.Equal("S: a OK [COPYUID 7 2 4] COPY completed", Run($"UID COPY {uids},2 {{5+}}\r\nINBOX")[^1]);
    }

    [Fact]
    public void Before_login_lines_and_commands_stay_small()
    {
        _peer.Start(new Dictionary<string, string>());
        _peer.TakeOutput();
        var literal = "{40000+}\r\n" + new string('x', 40_000);

        Assert.Equal(["S: a BAD Line too long"], Send($"LOGIN alice {new string('x', 16 * 1024)}"));
        Assert.Equal(["S: a NO The command is too large"], Send($"LOGIN {literal} {literal}"));
    }

    private IReadOnlyList<string> Run(params string[] commands)
    {
        _peer.Start(new Dictionary<string, string> { ["messages"] = "3", ["select"] = "" });
        return Send(commands);
    }

    private IReadOnlyList<string> Send(params string[] commands)
    {
        var input = string.Concat(commands.Select(static command => $"a {command}\r\n"));
        _peer.Feed(new ReadOnlySequence<byte>(Encoding.Latin1.GetBytes(input)));
        return _peer.TakeOutput();
    }
}
