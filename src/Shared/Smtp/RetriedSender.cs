using System.Buffers;

namespace MailCluster.Shared.Smtp;

/// <summary>
/// Reduces an envelope sender to what stays the same when a message is retried. Some senders make a new bounce address
/// for each attempt, which greylisting would never recognize (RFC 6647 §4.2).
/// </summary>
internal static class RetriedSender
{
    /// <summary>A shorter name with a digit, such as "hr2", is taken for a person's or a team's.</summary>
    private const int NumberedLengthMin = 4;

    /// <summary>A name of this length is taken for a token, even if it has only letters.</summary>
    private const int TokenLengthMin = 16;

    private static readonly SearchValues<char> s_digits = SearchValues.Create("0123456789");

    /// <param name="helo">Stands in for the null sender, as in SPF (RFC 7208 §2.4).</param>
    public static string StablePartOf(string sender, string helo = "")
    {
        // BATV keeps the real address behind its tag: "prvs=TAG=name@domain".
        sender = sender.StartsWith("prvs=", StringComparison.OrdinalIgnoreCase)
            && sender.Split('=', 3) is [_, _, var untagged] ? untagged : sender;
        var at = sender.LastIndexOf('@');
        var (local, labels) = at < 0 ? (sender, helo.Split('.')) : (sender[..at], sender[(at + 1)..].Split('.'));
        var isGenerated = local.Length >= TokenLengthMin || local.AsSpan().ContainsAny('+', '=')
            || (local.Length >= NumberedLengthMin && local.AsSpan().ContainsAny(s_digits));

        // Numbered subdomains, such as "em17.example.com", belong to one sender too.
        var domain = labels.Select(
            (label, index) => index < labels.Length - 2 && label.AsSpan().ContainsAny(s_digits) ? "*" : label);
        return $"{(isGenerated ? "*" : local)}@{string.Join('.', domain)}".ToLowerInvariant();
    }
}
