using System.Globalization;
using System.Text.RegularExpressions;

namespace MailCluster.Storage.Stores;

internal static partial class SqlParameters
{
    /// <summary>Renumbers $1, $2 and so on, for a query that becomes a part of a larger statement.</summary>
    public static string Shift(string sql, int by) => Number().Replace(sql, number =>
        (int.Parse(number.ValueSpan, CultureInfo.InvariantCulture) + by).ToString(CultureInfo.InvariantCulture));

    [GeneratedRegex(@"(?<=\$)[0-9]+")]
    private static partial Regex Number();
}
