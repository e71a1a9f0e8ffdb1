using MailCluster.Testing.Recorded;
using Xunit;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>Shows that the comparison with recorded results finds breaks, and that no allowance hides one.</summary>
[Trait("Group", "upgrades")]
public sealed class ResultComparisonTests
{
    private const string Quote = "0.8.0 showed the wrong plan.";

    private static readonly CallResult Recorded = new("call", 0, ["Added.", """{"plan":"old","users":["ann"]}"""]);

    [Theory]
    [InlineData("accounts", "smtp: bob@firm.test")]
    [InlineData("user lists", "host: recovery show ann@firm.test --json")]
    [InlineData("user lists", "host: import users $FILES/excel.csv --tenant Firm --skip-existing")]
    [InlineData("imports and moves", "host: move verify bob@firm.test --maildir $FILES/vmail/%u --cache $FILES/cache")]
    [InlineData("a move on the store of 0.8.0", "pop3: ann@moving.test")]
    public void The_script_finds_the_calls_that_0_9_0_broke(string part, string call)
    {
        List<CallResult> broken = CallPlayer.Script.ResultsOf(part, new(0, 9, 0));

        IEnumerable<string> problems = CallPlayer.Script.Compare(part, new(0, 8, 0), broken);

        Assert.Contains(problems, problem => problem.StartsWith($"{call}\n- ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(0, "Added.", """{"plan":"old","users":["ann"],"more":1}""", false)]
    [InlineData(1, "Added.", """{"plan":"old","users":["ann"]}""", true)]
    [InlineData(0, "Created.", """{"plan":"old","users":["ann"]}""", true)]
    [InlineData(0, "Added.", """{"users":["ann"]}""", true)]
    [InlineData(0, "Added.", """{"plan":"old","users":["ann","bob"]}""", true)]
    public void Only_further_lines_and_fields_are_no_break(int status, string text, string json, bool isBreak) =>
        Assert.Equal(isBreak, ResultComparison.FindProblems(Recorded, new("call", status, [text, json]), []).Any());

    [Theory]
    [InlineData("""{"plan":"new","users":["ann"]}""", null)]
    [InlineData("""{"plan":"old","users":["ann"]}""", "is stale")]
    [InlineData("""{"plan":"other","users":["ann"]}""", "is missing")]
    [InlineData("""{"plan":"new","users":["bob"]}""", "- $.users[0] = \"ann\"")]
    public void An_allowed_difference_covers_exactly_its_own_values(string json, string? expected)
    {
        CallResult actual = new("call", 0, ["Added.", json]);

        string? problem = ResultComparison.FindProblems(Recorded, actual, [Allow(Quote)]).FirstOrDefault();

        Assert.Equal(expected is null, problem is null);
        Assert.Contains(expected ?? "", problem ?? "", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Quote, "- " + Quote, "", true)]
    [InlineData(Quote, "- Plans are faster.", "", false)]
    [InlineData(Quote, "", "- " + Quote, false)]
    [InlineData(Quote, "- " + Quote + "\n- " + Quote, "", false)]
    [InlineData("The plan is now shown.", "- The plan is now shown.", "", false)]
    public void One_line_of_a_later_version_must_name_the_release(string quote, string later, string own, bool isNamed)
    {
        string[] changelog = $"## 0.9.0\n### Fixed\n{later}\n## 0.8.0\n### Fixed\n{own}".Split('\n');

        Assert.Equal(isNamed, Allow(quote).FindChangelogProblem(changelog) is null);
    }

    [Theory]
    [InlineData("## 0.10.0\n### Fixed", true)]
    [InlineData("## 0.10.0\n### Breaking changes", false)]
    [InlineData("## 0.10.0\n### Fixed\n### Changed", false)]
    [InlineData("## 1.0.0\n### Breaking changes", false)]
    [InlineData("## 0.9.0\n### Fixed", true)]
    [InlineData("## 0.9.0\n### Breaking changes", true)]
    [InlineData("## 0.9.0\n### Added", false)]
    [InlineData("## 0.10.0\n### Fixed\n## 0.9.0", false)]
    public void The_line_must_be_a_fix_or_a_breaking_change_before_0_10_0(string headings, bool isAccepted)
    {
        string[] changelog = $"{headings}\n- {Quote}\n## 0.8.0".Split('\n');

        Assert.Equal(isAccepted, Allow(Quote).FindChangelogProblem(changelog) is null);
    }

    private static AllowedDifference Allow(string quote) => Assert.Single(AllowedDifference.Parse(
        ["release: 0.8.0", $"changelog: {quote}", "call", "- $.plan = \"old\"", "+ $.plan = \"new\""]));
}
