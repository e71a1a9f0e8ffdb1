using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Tidy.Tests;

/// <summary>Checks that wide queries and column types come from declared fields.</summary>
public sealed partial class SqlFieldTests
{
    /// <summary>These files build the lists of types.</summary>
    private static readonly string[] MayNameTypes = ["SqlFields", "SqlQuery", "CombinedLookup", "AccountBatch"];

    [Fact]
    public void No_column_beyond_9_is_read_by_number() => Offences.None(
        from file in Repository.CodeUnder("src/")
        from Match read in HighColumn().Matches(Repository.Read(file))
        select $"{file} has \"{read.Value}\"; declare the query's columns with SqlFields");

    [Fact]
    public void No_query_lists_the_types_of_its_columns() => Offences.None(
        from file in Repository.CodeUnder("src/Storage/")
        where !MayNameTypes.Contains(Path.GetFileNameWithoutExtension(file))
        from Match types in TypeList().Matches(Repository.Read(file))
        select $"{file} has {types.Value}; declare the query's columns with SqlFields");

    [Theory]
    [InlineData(true, "row.Number(10)")]
    [InlineData(true, "found.TextOrNull(33)")]
    [InlineData(true, "rows.GetFieldValue<int[]>(12)")]
    [InlineData(true, "PlanStore.LimitsOf(row, 13)")]
    [InlineData(true, "credentials.Text(CredentialColumn.AppPasswords, 12)")]
    [InlineData(true, "Columns = \"nnnttb\"")]
    [InlineData(true, "Types = [SqlType.Number, SqlType.Text]")]
    [InlineData(false, "row.Number(9)")]
    [InlineData(false, "RandomNumberGenerator.GetBytes(16)")]
    [InlineData(false, "Limits(fields, \"t\")")]
    public void Numbered_reads_and_type_lists_are_recognized(bool isRefused, string code) =>
        Assert.Equal(isRefused, HighColumn().IsMatch(code) || TypeList().IsMatch(code));

    [GeneratedRegex(
        @"(\.((Number|Text|Time)(OrNull)?|Octets|Long|Blob|Is(DB)?Null)\(|\b(rows?|reader)\.Get\w+(<[^>]+>)?\("
        + @"|\(row, |\.(Text|Bytes)\(CredentialColumn\.\w+, )[1-9][0-9]+[,)]")]
    private static partial Regex HighColumn();

    [GeneratedRegex(@"""[ntb]{2,}""|\bSqlType\.\w+")]
    private static partial Regex TypeList();
}
