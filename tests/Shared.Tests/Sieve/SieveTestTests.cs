using Xunit;

namespace MailCluster.Shared.Tests.Sieve;

/// <summary>The tests of Sieve and its extensions. Single quotes in the data stand for double quotes.</summary>
public sealed class SieveTestTests
{
    [Theory]
    [InlineData("header :contains 'SUBJECT' 'FROM THE'", true)]
    [InlineData("header :comparator 'i;octet' :contains 'subject' 'FROM THE'", false)]
    [InlineData("header :contains 'subject' 'GRÜßE'", false)]
    [InlineData("header :is 'x-empty' ''", true)]
    [InlineData("header :contains 'x-missing' ''", false)]
    [InlineData("header :contains 'received' 'a.test by b.test'", true)]
    [InlineData("header :matches 'subject' '*Gr????e*'", true)]
    [InlineData("header :matches 'subject' '*Gr??e*'", false)]
    [InlineData("string :matches 'Grabcde' 'Gr??e*'", false)]
    [InlineData("string :matches 'aba' 'ab*ba'", false)]
    [InlineData(@"string :matches 'a*' 'a\\*'", true)]
    [InlineData(@"string :matches 'ab' 'a\\*'", false)]
    [InlineData(@"header :regex 'subject' '^\\[[[:alpha:]]+] gr[äöü]ße (to|from)'", true)]
    [InlineData(@"string :regex '\\' '^[\\w]$'", true)]
    [InlineData("string :regex 'aaa' '^a{1,2}$'", false)]
    [InlineData("header :value 'eq' :comparator 'i;ascii-numeric' 'x-score' '7'", true)]
    [InlineData("header :value 'gt' :comparator 'i;ascii-numeric' 'subject' '99999999999999999999999'", true)]
    [InlineData("header :count 'eq' ['received', 'to'] '3'", true)]
    [InlineData("header :index 1 :last :contains 'received' 'from a.test'", true)]
    [InlineData("header :index 3 :contains 'received' ''", false)]
    [InlineData("address 'from' 'bob@else.test'", true)]
    [InlineData("address :contains 'from' 'Smith'", false)]
    [InlineData("address :domain 'to' 'other.test'", true)]
    [InlineData("address :contains 'to' 'team'", false)]
    [InlineData("address :count 'eq' 'to' '3'", true)]
    [InlineData("address :user 'to' 'ann'", true)]
    [InlineData("address :detail 'from' ''", false)]
    [InlineData("envelope :detail 'to' 'shop'", true)]
    [InlineData("envelope :localpart 'FROM' 'list+bounces'", true)]
    [InlineData("exists ['from', 'x-empty']", true)]
    [InlineData("exists ['from', 'cc']", false)]
    [InlineData("allof (size :over 100, size :under 1K)", true)]
    [InlineData("body :contains 'ONE FREE'", true)]
    [InlineData("body :raw :contains 'Subject'", false)]
    [InlineData("body :content 'text' :contains ''", true)]
    [InlineData("body :content ['text/', 'tex', 'image'] :contains ''", false)]
    [InlineData("date 'date' 'iso8601' '2026-01-02T23:29:00Z'", true)]
    [InlineData("date :originalzone 'received' 'std11' 'Sat, 03 Jan 2026 00:30:00 +0100'", true)]
    [InlineData("date :index 2 :zone '+0530' 'received' 'time' '04:59:07'", true)]
    [InlineData("date :count 'eq' 'subject' 'year' '0'", true)]
    [InlineData("allof (currentdate 'weekday' '6', currentdate 'julian' '61043')", true)]
    [InlineData("string :count 'eq' ['a', '', '${unset}'] '1'", true)]
    [InlineData("string '${hex:40 41}${UNICODE:fc}${hex:400}' '@Aü${hex:400}'", true)]
    [InlineData("mailboxexists ['inbox', 'Spam']", true)]
    [InlineData("mailboxexists 'spam'", false)]
    [InlineData(@"specialuse_exists '\\junk'", true)]
    [InlineData(@"specialuse_exists 'INBOX' '\\Junk'", false)]
    [InlineData("valid_notify_method 'mailto:a@b.test?cc=c%40d.test'", true)]
    [InlineData("valid_notify_method 'mailto:a@b.test%0D%0ABcc:c@d.test'", false)]
    [InlineData("notify_method_capability 'mailto:a@b.test' 'Online' 'maybe'", true)]
    [InlineData("environment 'phase' 'during'", true)]
    [InlineData("environment :contains 'unknown' ''", false)]
    [InlineData("ihave ['copy', 'body']", true)]
    [InlineData("anyof (ihave 'variables', ihave 'enclose')", false)]
    [InlineData("allof (spamtest '0', spamtest :count 'eq' '0')", true)]
    public void A_test_has_the_result_that_its_rfc_gives(string test, bool expected) =>
        Assert.Equal(expected, Holds(new(), test));

    [Fact]
    public void The_null_sender_is_empty_and_does_not_count() => Assert.True(
        Holds(new() { Sender = "" }, "allof (envelope :domain 'from' '', envelope :count 'eq' 'from' '0')"));

    [Fact]
    public void A_message_without_a_body_matches_no_body_test() =>
        Assert.False(Holds(new() { Text = "Subject: a\r\n" }, "body :raw :contains ''"));

    [Fact]
    public void Certain_spam_scores_ten_and_a_hundred_percent() =>
        Assert.True(Holds(new() { SpamPercent = 100 }, "allof (spamtest '10', spamtest :percent '100')"));

    [Fact]
    public void The_body_is_requested_only_when_its_test_is_reached()
    {
        var rig = new SieveRig();
        Assert.True(Holds(rig, "anyof (true, body :contains 'x')"));
        Assert.Empty(rig.Needs);
    }

    [Fact]
    public void A_pattern_that_would_backtrack_finishes() => Assert.False(Holds(
        new() { Text = $"Subject: {new string('a', 100_000)}!\r\n\r\n" },
        "anyof (header :regex 'subject' '^(a+)+$', header :matches 'subject' '*a*a*a*a*a*a*a*b')"));

    [Fact]
    public void A_duplicate_is_remembered_by_handle_and_only_after_a_run_without_error()
    {
        var rig = new SieveRig();
        Assert.NotNull(rig.Run("if duplicate { } error \"no\";").Error);
        Assert.False(Holds(rig, "anyof (duplicate, duplicate)"));
        Assert.True(Holds(rig, "duplicate :uniqueid '<1@else.test>'"));
        Assert.False(Holds(rig, "anyof (duplicate :handle 'other', duplicate :seconds 0, duplicate :header 'cc')"));
        Assert.Empty(rig.Run("if duplicate { }").Marks);
        Assert.Single(rig.Run("if duplicate :last { }").Marks);
    }

    private static bool Holds(SieveRig rig, string test)
    {
        var result = rig.Run($"if {test.Replace('\'', '"')} {{ discard; }}");
        Assert.Null(result.Error);
        return SieveRig.Describe(result) == "discard";
    }
}
