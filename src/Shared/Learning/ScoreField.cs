using System.Globalization;

namespace MailCluster.Shared.Learning;

/// <summary>The header field with the classifier's score, such as "X-Junk-Score: 93 (junk)".</summary>
internal static class ScoreField
{
    public const string Name = "X-Junk-Score";

    private const string JunkMark = " (junk)";

    public static string Write(int score, bool isJunk) =>
        score.ToString(CultureInfo.InvariantCulture) + (isJunk ? JunkMark : "");

    public static (int Score, bool IsJunk)? Read(string value) =>
        int.TryParse(value.Split(' ')[0], NumberStyles.None, CultureInfo.InvariantCulture, out var score)
        && score <= 100 ? (score, value.EndsWith(JunkMark, StringComparison.Ordinal)) : null;
}
