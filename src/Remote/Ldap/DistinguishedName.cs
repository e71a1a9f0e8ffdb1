using System.Globalization;
using System.Text;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Ldap;

internal static class DistinguishedName
{
    /// <summary>Maps a domain to its name in a directory: one "dc" component for each label (RFC 2247 §3).</summary>
    public static string OfDomain(string domain) =>
        string.Join(',', DomainName.ToAscii(domain).Split('.').Select(static label => "dc=" + label));

    /// <summary>
    /// Returns a text that is the same for the usual spellings of one name (RFC 4514 §3): it ignores letter case,
    /// spaces around separators, and the choice of escapes. Use it only for comparison.
    /// </summary>
    public static string Fold(string name)
    {
        var source = Encoding.UTF8.GetBytes(name);
        var folded = new List<byte>(source.Length);
        var (isInValue, start, end) = (false, 0, 0);
        for (var at = 0; at < source.Length; at++)
        {
            var next = source[at];
            if (next is (byte)',' or (byte)'+' || (next == '=' && !isInValue))
            {
                // A control character stands for the separator, so that an escaped separator differs from it.
                folded.RemoveRange(end, folded.Count - end);
                folded.Add(next switch { (byte)',' => 1, (byte)'+' => 2, _ => 3 });
                (isInValue, start, end) = (next == '=', folded.Count, folded.Count);
            }
            else if (next == '\\' && at + 1 < source.Length)
            {
                var isHex = byte.TryParse(
                    source.AsSpan(at + 1, Math.Min(2, source.Length - at - 1)), NumberStyles.AllowHexSpecifier,
                    CultureInfo.InvariantCulture, out var escaped);
                folded.Add(isHex ? escaped : source[at + 1]);
                at += isHex ? 2 : 1;
                end = folded.Count;
            }
            else if (next != ' ' || folded.Count > start)
            {
                folded.Add(next);
                end = next == ' ' ? end : folded.Count;
            }
        }

        return Encoding.UTF8.GetString([.. folded], 0, end).ToLowerInvariant();
    }
}
