using System.Globalization;
using MailCluster.Remote.Policy;
using Xunit;

namespace MailCluster.Remote.Tests.Dns;

public sealed class StsPolicyTests
{
    /// <summary>Building blocks for random policies, weighted towards characters that matter to the grammar.</summary>
    private static readonly string[] Pieces =
    [
        "version", "mode", "max_age", "mx", ":", ": ", "\n", "\r\n", "\r", " ", "\t", "STSv1", "enforce", "testing",
        "none", "*.", "a.test", ".", "-", "0", "86400", "99999999999", "x", "\0", "\u00fc",
    ];

    private static readonly string[] ValidLines =
        ["version: STSv1", "mode: enforce", "mode: none", "mx: a.test", "mx: *.b.test", "max_age: 86400"];

    [Fact]
    public void The_example_of_the_standard_is_read()
    {
        var isValid = StsPolicy.TryParse(
            "version: STSv1\r\nmode: enforce\r\nmx: mail.example.com\r\nmx: *.example.net\r\n"
                + "mx: backupmx.example.com\r\nmax_age: 604800\r\n", out var policy);

        Assert.True(isValid);
        Assert.Equal((StsMode.Enforce, TimeSpan.FromDays(7)), (policy!.Mode, policy.MaxAge));
        Assert.Equal(["mail.example.com", "*.example.net", "backupmx.example.com"], policy.Exchangers);
    }

    [Theory]
    [InlineData("mode: none\nversion: STSv1\nmax_age: 1", true)]
    [InlineData("version:STSv1\nmode:testing  \n\nmx:a.test\nmax_age:1\nnew_field: any\n", true)]
    [InlineData("version: STSv1\nmode: enforce\nmode: nonsense\nmx: a.test\nmax_age: 1\nmax_age: x", true)]
    [InlineData("\uFEFFversion: STSv1\nmode: enforce\nmx: a.test\nmax_age: 1", true)]
    [InlineData("version: STSv1\nmode: enforce\nmx: a.test.\nmax_age: 1", true)]
    [InlineData("", false)]
    [InlineData("version: STSv2\nmode: none\nmax_age: 1", false)]
    [InlineData("mode: none\nmax_age: 1", false)]
    [InlineData("version: STSv1\nmax_age: 1", false)]
    [InlineData("version: STSv1\nmode: none", false)]
    [InlineData("version: STSv1\nmode: enforce\nmax_age: 1", false)]
    [InlineData("version: STSv1\nmode: Enforce\nmx: a.test\nmax_age: 1", false)]
    [InlineData("version: STSv1\nmode: none\nmax_age: -1", false)]
    [InlineData("version: STSv1\nmode: none\nmax_age: 12345678901", false)]
    [InlineData("version: STSv1\nmode: enforce\nmx: *\nmax_age: 1", false)]
    [InlineData("version: STSv1\nmode: enforce\nmx: a.*.test\nmax_age: 1", false)]
    [InlineData("version: STSv1\nmode: none\nmax_age: 1\n<html>", false)]
    public void Fields_are_checked(string text, bool expected) =>
        Assert.Equal(expected, StsPolicy.TryParse(text, out _));

    [Fact]
    public void A_policy_holds_for_a_year_at_most()
    {
        Assert.True(StsPolicy.TryParse("version: STSv1\nmode: none\nmax_age: 9999999999", out var policy));
        Assert.Equal(TimeSpan.FromSeconds(31_557_600), policy!.MaxAge);
    }

    [Theory]
    [InlineData("a.test", true)]
    [InlineData("b.test", false)]
    [InlineData("x.wild.test", true)]
    [InlineData("wild.test", false)]
    [InlineData("y.x.wild.test", false)]
    public void A_wildcard_matches_one_label(string host, bool expected)
    {
        Assert.True(StsPolicy.TryParse(
            "version: STSv1\nmode: enforce\nmx: A.test\nmx: *.wild.test\nmax_age: 1", out var policy));
        Assert.Equal(expected, policy!.Names(host));
    }

    [Theory]
    [InlineData("v=STSv1; id=20160831085700Z;", "20160831085700Z")]
    [InlineData("v=STSv1;id=1", "1")]
    [InlineData("v=STSv1 ; x=y ; id=1 ; id=2", "1")]
    [InlineData("v=STSv1; id=", null)]
    [InlineData("v=STSv1; id=a-b", null)]
    [InlineData("v=STSv1; id=123456789012345678901234567890123", null)]
    [InlineData("v=STSv1;", null)]
    [InlineData("v=STSv10; id=1", null)]
    [InlineData("V=STSv1; id=1", null)]
    [InlineData("v=spf1 -all|v=STSv1; id=1", "1")]
    [InlineData("v=STSv1; id=1|v=STSv1; id=1", null)]
    public void The_id_comes_from_the_only_record(string texts, string? expected) =>
        Assert.Equal(expected, StsPolicy.IdOf([.. texts.Split('|')]));

    [Fact]
    public void Any_input_is_refused_or_parses_and_round_trips()
    {
        var seed = TestSeed.Get();
        var random = new Random(seed);
        var valid = 0;
        for (var run = 0; run < 5_000; run++)
        {
            var lines = Enumerable.Range(0, random.Next(8)).Select(_ => random.Next(8) == 0
                ? string.Concat(random.GetItems(Pieces, random.Next(8)))
                : ValidLines[random.Next(ValidLines.Length)]);
            if (!StsPolicy.TryParse(string.Join(random.Next(2) == 0 ? "\n" : "\r\n", lines), out var policy))
            {
                Assert.Null(policy);
                continue;
            }

            valid++;
            var mode = policy!.Mode.ToString().ToLowerInvariant();
            var written = string.Create(CultureInfo.InvariantCulture,
                $"version: STSv1\nmode: {mode}\nmax_age: {policy.MaxAge.TotalSeconds}\n")
                + string.Concat(policy.Exchangers.Select(static name => $"mx: {name}\n"));
            Assert.True(StsPolicy.TryParse(written, out var again), $"MAILCLUSTER_SEED={seed}: run {run}");
            Assert.True(again!.Exchangers.SequenceEqual(policy.Exchangers)
                && (again.Mode, again.MaxAge) == (policy.Mode, policy.MaxAge), $"MAILCLUSTER_SEED={seed}: run {run}");
            Assert.True(
                policy.Mode == StsMode.None || policy.Exchangers.Length > 0, $"MAILCLUSTER_SEED={seed}: run {run}");
        }

        Assert.True(valid > 100, $"MAILCLUSTER_SEED={seed}: only {valid} were valid");
    }
}
