using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Old calls keep their results, so the changelog has no place to announce a break.</summary>
public sealed class ChangelogTests
{
    private static readonly Version FirstWithoutBreaks = new(0, 10, 0);

    [Fact]
    public void No_version_from_0_10_0_on_has_breaking_changes() =>
        Offences.None(OtherSections(Repository.Lines("CHANGELOG.md")));

    [Theory]
    [InlineData("## 0.9.0", "### Breaking changes", false)]
    [InlineData("## 0.10.0", "### Breaking changes", true)]
    [InlineData("## 0.11.0", "#### Incompatible changes", true)]
    [InlineData("## 1.0.0 (unreleased)", "### Removed", true)]
    [InlineData("## Unreleased", "### Breaking changes", true)]
    [InlineData("## 0.10.0", "### Fixed", false)]
    public void A_section_is_judged_by_the_number_of_its_version(string version, string section, bool isRefused) =>
        Assert.Equal(isRefused, OtherSections([version, section]).Any());

    /// <summary>Only three names are allowed, so that the section cannot return under another one.</summary>
    private static IEnumerable<string> OtherSections(IEnumerable<string> lines)
    {
        string heading = "";
        foreach (string line in lines)
        {
            if (line.StartsWith("## ", StringComparison.Ordinal))
            {
                heading = line.Split(' ')[1];
            }

            bool isOld = Version.TryParse(heading, out Version? version) && version < FirstWithoutBreaks;
            bool isSection = line.StartsWith("###", StringComparison.Ordinal);
            if (isSection && !isOld && line is not ("### Added" or "### Changed" or "### Fixed"))
            {
                yield return $"{heading} has \"{line}\". Keep the old result, and give new behaviour a new option.";
            }
        }
    }
}
