using System.Globalization;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Operations;

/// <summary>
/// Parses a limit: a quantity, "none" (the value is <see cref="MailboxLimits.None"/>) or "inherit" (the value is null).
/// </summary>
internal static class LimitText
{
    public const string SizeForms = "A size such as 500M, 5GB or 1.5GiB (powers of 1024; bytes without a unit)";

    /// <summary>Includes the words that the commands print for a missing limit.</summary>
    private static readonly string[] NoLimit = ["none", "unlimited", "forever"];

    public static bool TryStorage(string text, out long? value)
    {
        if (TryWord(text, out value))
        {
            return true;
        }

        var isSize = Quantity.TryParseSize(text, out var octets);
        value = octets;
        return isSize && octets <= MailboxLimits.StorageOctetsMax;
    }

    public static bool TryNumber(string text, int max, out long? value)
    {
        if (TryWord(text, out value))
        {
            return true;
        }

        var isNumber = int.TryParse(text.Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var number);
        value = number;
        return isNumber && number >= 1 && number <= max;
    }

    /// <summary>Accepts "90" and "90%".</summary>
    public static bool TryPercent(string text, out long? value) =>
        TryNumber(text.Trim() is [.. var number, '%'] ? number : text, 100, out value);

    /// <summary>Accepts a number of days, or a duration of whole days such as "30d" or "4 weeks".</summary>
    public static bool TryDays(string text, int max, out long? value)
    {
        if (!Quantity.TryParseDuration(text, out var duration))
        {
            return TryNumber(text, max, out value);
        }

        value = duration.Days;
        return duration == TimeSpan.FromDays(duration.Days) && duration.Days >= 1 && duration.Days <= max;
    }

    private static bool TryWord(string text, out long? value)
    {
        text = text.Trim();
        value = NoLimit.Contains(text, StringComparer.OrdinalIgnoreCase) ? MailboxLimits.None : null;
        return value is not null || text.Equals("inherit", StringComparison.OrdinalIgnoreCase);
    }
}
