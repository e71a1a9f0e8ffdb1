using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Admin.Operations;

namespace MailCluster.Import.Users;

/// <summary>Reads a storage quota as other servers and spreadsheets write it.</summary>
internal static partial class QuotaCell
{
    /// <summary>A number without a unit is taken as bytes from here on. Below, it could as well be MB or KB.</summary>
    private const long BareOctetsMin = 10_000_000;

    private static readonly string[] Names =
    [
        "quota", "storagequota", "mailboxquota", "mailquota", "diskquota", "quotalimit", "storagelimit",
        "zimbramailquota", "prohibitsendreceivequota",
    ];

    private static readonly string[] Units = ["", "bytes", "b", "kb", "kib", "mb", "mib", "gb", "gib", "tb", "tib"];

    /// <summary>The names of quota columns, which may end in a unit, as in "Quota (MB)" and "quota_in_bytes".</summary>
    public static readonly string[] Columns =
        [.. from name in Names from unit in Units from joint in (string[])["", "in"] select name + joint + unit];

    /// <summary>Returns the quota in the form of the admin API, or null if there is none to import.</summary>
    /// <param name="heading">The column's heading as it is written.</param>
    public static string? Read(string value, string heading, int line, UserList list)
    {
        var text = string.Concat(value.Where(static each => !char.IsWhiteSpace(each)));
        if (text.ToUpperInvariant() is "NONE" or "UNLIMITED" or "NOLIMIT" or "∞" or "-1" || Zero().IsMatch(text))
        {
            // PostfixAdmin, mailcow, iRedMail and Dovecot all write 0 for a mailbox without a limit.
            return "none";
        }

        if (AddressList.IsAbsent(value) || text.ToUpperInvariant() is "INHERIT" or "DEFAULT")
        {
            return null;
        }

        var size = Size().Match(Exact().Match(text) is { Success: true } exact ? exact.Groups[1].Value : text);
        var unit = size.Groups["unit"].Value is { Length: > 0 } own ? own : Unit().Match(heading).Groups[1].Value;
        if (size.Success && NumberOf(size.Groups["number"].Value, unit) is { } number
            && LimitText.TryStorage(number + unit, out var octets) && octets is { } quota)
        {
            if (unit.Length > 0 || quota >= BareOctetsMin)
            {
                return quota.ToString(CultureInfo.InvariantCulture);
            }

            list.Warn(line, $"the quota {value} is left out, because it has no unit; write it as {value} MB, or name "
                + "the unit in the heading, as in \"quota (MB)\"");
            return null;
        }

        list.Fault(line, $"{heading} is \"{value}\"; write a size such as 500 MB or 1.5 GB without thousands "
            + "separators, or none. To ignore the column, rename it");
        return null;
    }

    /// <summary>Returns null for "1,500" and "1.500", which have two readings unless they count bytes.</summary>
    private static string? NumberOf(string text, string unit)
    {
        var isBytes = unit.Length == 0 || unit[0] is 'b' or 'B';
        var separators = text.Count(static each => !char.IsAsciiDigit(each));
        if (Grouped().IsMatch(text))
        {
            return isBytes || separators > 1 || text.AsSpan().ContainsAny('\'', '’')
                ? string.Concat(text.Where(char.IsAsciiDigit))
                : null;
        }

        text = text.Replace(',', '.');
        return separators == 1 && text.Contains('.') ? text.TrimEnd('0').TrimEnd('.') : text;
    }

    [GeneratedRegex(@"^0+(?:[.,]0+)?(?:[KMGT]?i?B?|bytes)$", RegexOptions.IgnoreCase)]
    private static partial Regex Zero();

    /// <summary>Exchange writes "49.5 GB (53,150,220,288 bytes)".</summary>
    [GeneratedRegex(@"\(([0-9,.]+bytes)\)$")]
    private static partial Regex Exact();

    [GeneratedRegex(@"^(?<number>[0-9.,'’]+)(?<unit>[a-z]*)$", RegexOptions.IgnoreCase)]
    private static partial Regex Size();

    [GeneratedRegex(@"^[1-9][0-9]{0,2}([.,'’])[0-9]{3}(?:\1[0-9]{3})*$")]
    private static partial Regex Grouped();

    [GeneratedRegex(@"(bytes|[KMGT]i?B|(?<![a-z])B)\W*$", RegexOptions.IgnoreCase)]
    private static partial Regex Unit();
}
