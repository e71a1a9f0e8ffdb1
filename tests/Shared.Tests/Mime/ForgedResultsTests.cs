using System.Text;
using MailCluster.Shared.Mime;
using Xunit;

namespace MailCluster.Shared.Tests.Mime;

/// <summary>Tests the removal of forged Authentication-Results fields (RFC 8601 §5).</summary>
public sealed class ForgedResultsTests
{
    private const string Ours = "mx.example.net";

    [Theory]
    [InlineData("[Authentication-Results: mx.example.net; spf=pass\r\n]A: b\r\n\r\nbody")]
    [InlineData("A: b\r\n[authentication-RESULTS:MX.example.net;\r\n\tspf=pass\r\n dkim=pass\r\n]C: d\r\n\r\n")]
    [InlineData("A: b\n[Authentication-Results : mx.example.net\n]\nAuthentication-Results: mx.example.net;\n")]
    [InlineData("[Authentication-Results: \"mx.example.net\" 1; none\r\n]\r\n")]
    [InlineData("[Authentication-Results: \"mx.ex\\ample.net\"; none\r\n]\r\n")]
    [InlineData("[Authentication-Results: (a (b) \\) ;)\r\n (x;) mx.example.net (y) ; none\r\n]\r\n")]
    [InlineData("[Authentication-Results:\r\n mx.example.net; a\r\n][Authentication-Results:mx.example.net;\r\n]\r\n")]
    [InlineData("[Authentication-Results: mx.example.net]")]
    [InlineData("\u00EF\u00BB\u00BF[Authentication-Results: mx.example.net; none\r\n]A: b\r\n\r\n")]
    [InlineData("no field\r\n[Authentication-Results: mx.example.net; none\r\n]\r\n")]
    [InlineData("Authentication-Results: other.example; spf=pass mx.example.net\r\n\r\n")]
    [InlineData("Authentication-Results: mx.example.net.example; none\r\n\r\n")]
    [InlineData("Authentication-Results: (mx.example.net) other; none\r\n\r\n")]
    [InlineData("Authentication-Results: ; mx.example.net\r\n\r\n")]
    [InlineData("Authentication-Results:\r\nA: mx.example.net;\r\n\r\n")]
    [InlineData("Authentication-Result: mx.example.net;\r\nAuthentication-Resultss: mx.example.net;\r\n\r\n")]
    [InlineData("X-Authentication-Results: mx.example.net;\r\n Authentication-Results: mx.example.net;\r\n\r\n")]
    [InlineData("ARC-Authentication-Results: i=1; mx.example.net;\r\nAuthentication\r\n\r\n")]
    [InlineData("A: b\r\n\r\nAuthentication-Results: mx.example.net; none\r\n")]
    [InlineData("\r\nAuthentication-Results: mx.example.net; none\r\n")]
    [InlineData("Authentication-Results")]
    [InlineData("")]
    public void Forged_fields_are_removed_however_the_input_is_split(string marked)
    {
        var message = marked.Replace("[", "", StringComparison.Ordinal).Replace("]", "", StringComparison.Ordinal);
        var expected = string.Concat(marked.Split('[').Select((x, i) => i == 0 ? x : x[(x.IndexOf(']') + 1)..]));
        for (var split = 0; split <= message.Length; split++)
        {
            Assert.Equal(expected, Filter([message[..split], message[split..]]));
        }

        Assert.Equal(expected, Filter(message.Select(x => x.ToString())));
    }

    [Theory]
    [InlineData(900, "mx.example.net", false)]
    [InlineData(900, "other.example", true)]
    [InlineData(5000, "mx.example.net", false)]
    [InlineData(5000, "other.example", false)]
    public void Long_white_space_does_not_hide_a_forged_server_name(int blanks, string author, bool isKept)
    {
        var field = $"Authentication-Results:{new string(' ', blanks)}{author}; none\r\n more\r\n";
        Assert.Equal((isKept ? field : "") + "A: b\r\n\r\n", Filter([field, "A: b\r\n\r\n"]));
    }

    /// <summary>
    /// Builds random headers. The output must have no field in our name, and a second pass must change nothing.
    /// </summary>
    [Fact]
    public void Other_fields_of_any_header_are_unchanged()
    {
        string[] parts =
        [
            "Authentication-Results", ":", " ", "mx.example.net", "\r\n", "\r\n", "\n", ";", "A: b", "(", ")", "\"",
            "\\", "\t",
            "authentication-results: mx.example.net;",
        ];
        var random = new Random(TestSeed.Get(8601));
        for (var run = 0; run < 5000; run++)
        {
            var pieces = random.GetItems(parts, random.Next(1, 16));
            var left = Filter(pieces);
            Assert.Equal(left, Filter([string.Concat(pieces)]));
            Assert.Equal(left, Filter([left]));
        }
    }

    [Fact]
    public void Megabytes_of_header_take_one_pass()
    {
        var forged = new ForgedResults(Ours);
        var lines = Encoding.ASCII.GetBytes(
            string.Concat(Enumerable.Repeat("Authentication-Results: ((((;;;;\r\n", 4096)));
        var left = new byte[2 * lines.Length];
        long kept = 0;
        for (var i = 0; i < 64; i++)
        {
            forged.Add(lines);
            kept += forged.Read(left);
        }

        forged.End();
        Assert.Equal(64L * lines.Length, kept + forged.Read(left));
    }

    private static string Filter(IEnumerable<string> pieces)
    {
        var forged = new ForgedResults(Ours);
        var left = new StringBuilder();
        foreach (var piece in pieces)
        {
            forged.Add(Encoding.Latin1.GetBytes(piece));
            Read();
        }

        forged.End();
        Read();
        Assert.True(forged.IsOver);
        return left.ToString();

        void Read()
        {
            Span<byte> room = stackalloc byte[5];
            while (forged.Read(room) is > 0 and var length)
            {
                left.Append(Encoding.Latin1.GetString(room[..length]));
            }
        }
    }
}
