using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Finds the ways around the support code that keeps tests from failing by chance.</summary>
public sealed partial class TestSupportRuleTests
{
    [Fact]
    public void An_incomplete_log_is_used_only_in_the_output_of_a_failure() => Offences.None(
        from file in Repository.CodeUnder("tests/")
        where !file.StartsWith("tests/Integration/Support/", StringComparison.Ordinal)
            && !file.StartsWith("tests/Harness/", StringComparison.Ordinal)
        where ReadsIncompleteLog(CodeText.Blank(Repository.Read(file)))
        select $"{file} must use WaitForLog or LogUpToNow");

    [Theory]
    [InlineData(true, "Assert.DoesNotContain(a, node.LogForFailure());")]
    [InlineData(true, "string log = node.LogForFailure();")]
    [InlineData(true, "Until.True(() => node.LogForFailure().Contains(a), b, state: Describe);")]
    [InlineData(false, "Until.True(() => a, b, state: node.LogForFailure);")]
    [InlineData(false, "Assert.Fail(a + node.LogForFailure());")]
    public void Reads_of_an_incomplete_log_are_told_from_failure_output(bool isRead, string code) =>
        Assert.Equal(isRead, ReadsIncompleteLog(code));

    [Fact]
    public void Round_trips_of_a_node_are_recorded_only_between_two_barriers() => Offences.None(
        FrontendTests().Where(file => file != "tests/Frontend.Tests/RunningNode.cs")
            .Where(file => RecordingProxy().IsMatch(Repository.Read(file)))
            .Select(file => $"{file} must use RunningNode.RecordAsync"));

    [Fact]
    public void Mail_clients_connect_from_the_address_of_their_test()
    {
        string[] found =
        [
            .. from file in FrontendTests()
               let code = CodeText.Blank(Repository.Read(file))
               where Connection().Count(code) > code.AsSpan().Count("TestClient.EndPoint")
               select file,
        ];
        HashSet<string> exempt = Exemptions.Of("client-address");

        Offences.None(found.Except(exempt).Select(file => $"{file} must connect from TestClient.EndPoint")
            .Concat(exempt.Except(found).Select(file => $"{file} needs no exemption")));
    }

    private static IEnumerable<string> FrontendTests() => Repository.CodeUnder("tests/Frontend.Tests/");

    private static bool ReadsIncompleteLog(string code) => code.Split(';').Any(statement =>
        statement.IndexOf(".LogForFailure", StringComparison.Ordinal) is >= 0 and var at
        && !FailureOutput().IsMatch(statement[..at]));

    [GeneratedRegex(@"\bstate:|Assert\.Fail\(|\.WriteLine\(|\bstring (Describe\w*|LogForFailure)\(")]
    private static partial Regex FailureOutput();

    [GeneratedRegex(@"(?<!RunningNode|auditLog)\.RecordAsync\(")]
    private static partial Regex RecordingProxy();

    /// <summary>Matches a new socket, and the connect of a MailKit client.</summary>
    [GeneratedRegex(@"\bnew TcpClient\b|\bTcpClient \w+ = new\(|\.ConnectAsync\([^;]*SecureSocketOptions")]
    private static partial Regex Connection();
}
