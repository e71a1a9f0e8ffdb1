using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Text;
using Xunit;

namespace MailCluster.Shared.Tests.Text;

public sealed class CompatibilityCompositionTests
{
    /// <summary>
    /// The cases are the first and fourth columns of lines from NormalizationTest.txt in the Unicode Character Database
    /// 15.0.0 (© Unicode, Inc.), chosen to cover the rules.
    /// </summary>
    [Theory]
    [InlineData("1E0A 0323", "1E0C 0307")] // the lower mark goes first
    [InlineData("1E0C 0307 031B", "1E0C 031B 0307")] // a mark that cannot compose is kept
    [InlineData("05B8 05B9 05B1 0591 05C3 05B0 05AC 059F", "05B1 05B8 05B9 0591 05C3 05B0 05AC 059F")]
    [InlineData("0061 0315 0300 05AE 0062", "00E0 05AE 0315 0062")]
    [InlineData("0344", "0308 0301")] // excluded from composition
    [InlineData("0958", "0915 093C")]
    [InlineData("212B", "00C5")] // two steps
    [InlineData("FB2C", "05E9 05BC 05C1")]
    [InlineData("FDFA", "0635 0644 0649 0020 0627 0644 0644 0647 0020 0639 0644 064A 0647 0020 0648 0633 0644 0645")]
    [InlineData("AC00 11A8", "AC01")]
    [InlineData("1100 AC00 11A8", "1100 AC01")]
    [InlineData("1100 1161 11A8", "AC01")]
    [InlineData("D4DB", "D4DB")]
    [InlineData("1D15E", "1D157 1D165")]
    [InlineData("1D7CE", "0030")]
    [InlineData("2F801", "4E38")]
    public void Examples_of_the_standard_hold(string source, string expected) =>
        Assert.Equal(expected, Codes(CompatibilityComposition.Normalize(TextOf(source))));

    /// <summary>
    /// Normalizes every character in the planes that have normalizable ones, followed by an accent and by the character
    /// again. The expected hash comes from the output of ICU 72 (Unicode 15.0) for the same texts.
    /// </summary>
    [Fact]
    public void All_characters_are_as_ICU_has_them()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        for (var code = 0; code < 0x30000; code++)
        {
            if (Rune.IsValid(code))
            {
                var text = $"{new Rune(code)}\u0301{new Rune(code)}";
                hash.AppendData(Encoding.UTF8.GetBytes(CompatibilityComposition.Normalize(text)));
            }
        }

        Assert.Equal(
            "8D57387B06A8B0ACE65D536AB2BA737207D6F933F055872C014F7E8EBDBA49D0",
            Convert.ToHexString(hash.GetHashAndReset()));
    }

    private static string TextOf(string codes) =>
        string.Concat(codes.Split(' ').Select(code => new Rune(Convert.ToInt32(code, 16)).ToString()));

    private static string Codes(string text) =>
        string.Join(' ', text.EnumerateRunes().Select(rune => $"{rune.Value:X4}"));
}
