using System.Globalization;
using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Integration.Failover;

/// <summary>Messages that follow from their numbers, so that one that is lost, doubled or cut short shows.</summary>
internal static partial class NumberedMail
{
    /// <summary>Messages that each program syncs, numbered from 1.</summary>
    public const int Count = 12;

    /// <summary>About the size of one: far more than the commands and replies around it.</summary>
    public const int Octets = 32_000;

    /// <summary>With LF as line end.</summary>
    public static string Message(int number) =>
        $"From: sender@elsewhere.test\nSubject: message {number}\n\n{Body(number)}\n";

    /// <summary>Random, so that it is not much shorter for a client that compresses.</summary>
    public static string Body(int number)
    {
        byte[] octets = new byte[Octets * 3 / 4];
        new Random(number).NextBytes(octets);
        return Convert.ToBase64String(octets, Base64FormattingOptions.InsertLineBreaks).ReplaceLineEndings("\n");
    }

    /// <param name="texts">Each has one message, or several one after another.</param>
    public static void AssertEachOnceAndWhole(IEnumerable<string> texts)
    {
        string all = string.Join('\n', texts).ReplaceLineEndings("\n");
        int[] found =
            [.. Subject().Matches(all).Select(match => int.Parse(match.Groups[1].Value, CultureInfo.InvariantCulture))];
        Assert.Equal(Enumerable.Range(1, Count), found.Order());
        Assert.All(found, number => Assert.Contains(Body(number), all, StringComparison.Ordinal));
    }

    [GeneratedRegex(@"^Subject: message (\d+)$", RegexOptions.Multiline)]
    private static partial Regex Subject();
}
