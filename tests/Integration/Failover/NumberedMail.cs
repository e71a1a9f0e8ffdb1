using System.Globalization;
using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Integration.Failover;

/// <summary>Messages generated from their numbers, so that loss, duplication and truncation are detected.</summary>
internal static partial class NumberedMail
{
    /// <summary>The number of messages that each client syncs. They are numbered from 1.</summary>
    public const int Count = 12;

    /// <summary>The approximate size of a message. It far exceeds the commands and replies around it.</summary>
    public const int Octets = 32_000;

    /// <summary>Returns a message with LF line endings.</summary>
    public static string Message(int number) =>
        $"From: sender@elsewhere.test\nSubject: message {number}\n\n{Body(number)}\n";

    /// <summary>The body is random, so that compression does not shorten it much.</summary>
    public static string Body(int number)
    {
        byte[] octets = new byte[Octets * 3 / 4];
        new Random(number).NextBytes(octets);
        return Convert.ToBase64String(octets, Base64FormattingOptions.InsertLineBreaks).ReplaceLineEndings("\n");
    }

    /// <param name="texts">Each text holds one message, or several concatenated.</param>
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
