using MailCluster.Shared.Text;
using Xunit;

namespace MailCluster.Shared.Tests.Text;

public sealed class CsvTextTests
{
    [Theory]
    [InlineData("plain", "plain")]
    [InlineData("", "")]
    [InlineData("a,b", "\"a,b\"")]
    [InlineData("say \"so\"", "\"say \"\"so\"\"\"")]
    [InlineData("two\r\nlines", "\"two\r\nlines\"")]
    [InlineData("=1+1", "'=1+1")]
    [InlineData("+49 30 1", "'+49 30 1")]
    [InlineData("@SUM(A1)", "'@SUM(A1)")]
    [InlineData("-cmd|' /C calc'!A0", "'-cmd|' /C calc'!A0")]
    [InlineData("\t=1", "\"'\t=1\"")]
    [InlineData("-12", "-12")]
    [InlineData("-", "'-")]
    [InlineData("<b>&", "<b>&")]
    public void A_cell_is_never_interpreted_as_a_formula(string cell, string field) =>
        Assert.Equal($"{field},1", CsvText.Line(cell, "1"));
}
