using System.Collections.Immutable;
using System.ComponentModel;
using System.Globalization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Operations;

/// <summary>Selects one page of a list.</summary>
internal readonly record struct PageRequest(
    [property: Description("The \"next\" value of the previous page. Omit it for the first page")] string? After,
    [property: Description("Rows per page, 1 to 1000. Default: 100")] int? Limit)
{
    public const int DefaultRows = 100;

    public const int RowsMax = 1000;

    public static Refusal InvalidAfter =>
        Refusal.Invalid("\"after\"", "Use the \"next\" value of the previous page.");

    public int Rows => Limit ?? DefaultRows;

    /// <summary>One more than <see cref="Rows"/>. The extra row shows that there is a next page.</summary>
    public int RowsToRead => Rows + 1;

    public Refusal? Fault => Limit is < 1 or > RowsMax
        ? Refusal.Invalid("\"limit\"", $"Use a number from 1 to {RowsMax}.")
        : null;

    /// <summary>Reads <see cref="After"/> for a list ordered by number. The first page starts after 0.</summary>
    public bool TryAfterNumber(out long after) =>
        long.TryParse(After ?? "0", NumberStyles.None, CultureInfo.InvariantCulture, out after);

    /// <summary>Reads <see cref="After"/> for a list ordered by tenant id and name, where it is "id/name".</summary>
    public bool TryAfterTenantAndName(out (long Tenant, string Name) after)
    {
        var parts = (After ?? "0/").Split('/', 2);
        after.Name = parts[^1];
        return long.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out after.Tenant)
            && parts.Length == 2;
    }

    public Page<TView> Of<TRow, TView>(ImmutableArray<TRow> rows, Func<TRow, TView> view, Func<TRow, string> key)
    {
        var count = Math.Min(rows.Length, Rows);
        return new([.. rows.Take(count).Select(view)], rows.Length > count ? key(rows[count - 1]) : null);
    }
}
