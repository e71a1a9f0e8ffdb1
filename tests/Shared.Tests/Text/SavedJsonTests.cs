using System.Text;
using MailCluster.Shared.Text;
using Xunit;

namespace MailCluster.Shared.Tests.Text;

public sealed class SavedJsonTests
{
    private const string Json = "{\r\n  // für alle\r\n  \"name\": \"Büro €\"\r\n}\r\n";

    public static TheoryData<string, bool> Encodings => new()
    {
        { "utf-8", false }, { "utf-8", true }, { "utf-16", false }, { "utf-16", true }, { "utf-16BE", false },
        { "utf-16BE", true }, { "utf-32", true },
    };

    [Theory]
    [MemberData(nameof(Encodings))]
    public void Every_Unicode_encoding_gives_the_same_text(string name, bool hasMark)
    {
        var encoding = Encoding.GetEncoding(name);

        var json = SavedJson.Read([.. hasMark ? encoding.GetPreamble() : [], .. encoding.GetBytes(Json)], out var line);

        Assert.Equal(Json, Encoding.UTF8.GetString(json));
        Assert.Equal(0, line);
    }

    [Theory]
    [InlineData("{ \"a\": 1,\n \"b\": \"Büro\" }", 2)]
    [InlineData("{ \"a\": 1,\n\n \"Büro\": 1 }", 3)]
    [InlineData("// für alle\n{ \"a\": 1 }", 0)]
    [InlineData("{ \"für\": 1,", 1)]
    [InlineData("", 0)]
    public void Invalid_encoding_is_reported_by_line_except_in_comments(string json, int line)
    {
        SavedJson.Read(Encoding.Latin1.GetBytes(json), out var misread);

        Assert.Equal(line, misread);
    }
}
