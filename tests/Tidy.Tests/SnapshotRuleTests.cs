using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Checks that JMAP reads messages only through AccountReads (decision 89).</summary>
public sealed class SnapshotRuleTests
{
    [Theory]
    [InlineData("src/", @"\bUncheckedReader\b", "AccountReads MailAccount")]
    [InlineData("src/", @"\b(HasMissedFolder|IsAheadOfAccount)\b", "AccountReads EmailReader")]
    [InlineData("src/", @"\bEmailReader\b", "AccountReads EmailReader EmailScan MailAccount")]
    [InlineData("src/", @"[iI]ndexer\s*\.Store\b", "MailboxAccess.Accounts")]
    [InlineData(
        "src/", @"\bI?EmailIndexStore\b",
        "AccountHeadLookup EmailIndexStore EmailIndexer EmailReader IEmailIndexStore JmapComposition MailAccount")]
    [InlineData("src/Jmap/", @"\bForgetAccount\b", "AccountReads AccountWriter OnSuccess OpenAccounts")]
    public void Only_the_listed_files_reach_the_index_or_decide_to_read_an_account_again(
        string folder, string pattern, string files) => Assert.Equal(
        files.Split(' '),
        Repository.CodeUnder(folder)
            .Where(file => Regex.IsMatch(Repository.Read(file), pattern))
            .Where(file => Regex.IsMatch(CodeText.Blank(Repository.Read(file)), pattern))
            .Select(file => Path.GetFileNameWithoutExtension(file)).Order(StringComparer.Ordinal));
}
