using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Keeps the folders of the subjects the same in every layer.</summary>
public sealed partial class SubjectTests
{
    private const string Architecture = "docs/architecture.md";

    /// <summary>The subjects are the bold rows of the table in "Where to find a feature".</summary>
    private static string[] Subjects =>
        [.. SubjectRow().Matches(Repository.Read(Architecture)).Select(match => match.Groups["name"].Value)];

    /// <param name="forAll">The folders that serve all subjects.</param>
    [Theory]
    [InlineData("src/Admin/", "Commands", "Http", "Operations")]
    [InlineData("src/Storage/Stores/")]
    [InlineData("src/Web/Pages/")]
    public void A_layer_has_one_folder_for_each_subject_and_no_other(string layer, params string[] forAll) =>
        Assert.Equal(Subjects.Concat(forAll).Order(), FoldersOf(layer).Order());

    [Theory]
    [InlineData("tests/Frontend.Tests/")]
    [InlineData("tests/Integration/")]
    public void Each_subject_has_a_folder_of_tests(string project) =>
        Offences.None(Subjects.Except(FoldersOf(project)).Select(subject => $"{project}{subject} is missing"));

    [Fact]
    public void A_rule_that_scans_a_missing_folder_fails() =>
        Assert.Throws<DirectoryNotFoundException>(() => Repository.CodeUnder("src/Admin/Gone/"));

    /// <summary>The exemption of a file that has moved could later excuse another file.</summary>
    [Fact]
    public void Each_exempted_file_exists() => Offences.None(
        Exemptions.All.Select(entry => entry.What).Where(what => what.Contains('/') && !Repository.Exists(what)));

    private static IEnumerable<string> FoldersOf(string layer) => Repository.FilesUnder(layer)
        .Select(file => file[layer.Length..].Split('/'))
        .Where(parts => parts.Length > 1)
        .Select(parts => parts[0])
        .Distinct();

    [GeneratedRegex(@"^\| \*\*(?<name>\w+)\*\* \|", RegexOptions.Multiline)]
    private static partial Regex SubjectRow();
}
