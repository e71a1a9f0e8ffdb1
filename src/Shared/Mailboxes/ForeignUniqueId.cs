using System.Globalization;

namespace MailCluster.Shared.Mailboxes;

/// <summary>
/// A POP3 unique-id that was imported from another server and is preserved exactly (STANXPOP3-C0009). It has 1 to 70
/// characters from 0x21 to 0x7E (RFC 1939 §7).
/// </summary>
public static class ForeignUniqueId
{
    public const int OctetsMax = 70;

    public static bool IsValid(ReadOnlySpan<char> text) =>
        text.Length is > 0 and <= OctetsMax && !text.ContainsAnyExceptInRange('!', '~');

    /// <summary>
    /// Returns the message number that would collide with this unique-id, or null. That requires a 63-bit decimal
    /// number without leading zeros that is at least <see cref="MessageNumber.First"/>.
    /// </summary>
    public static MessageNumber? AsNumber(ReadOnlySpan<char> text) =>
        text.Length > 0 && text[0] is >= '1' and <= '9'
            && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number >= MessageNumber.First
            ? new MessageNumber(number)
            : null;
}
