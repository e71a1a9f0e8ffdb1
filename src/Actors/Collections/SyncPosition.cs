using System.Globalization;

namespace MailCluster.Actors.Collections;

/// <summary>The content of a sync token.</summary>
/// <param name="Items">The client has the items up to this version.</param>
/// <param name="Removals">
/// The client needs the removals after this version. It exceeds <paramref name="Items"/> only while a first listing is
/// read in several parts.
/// </param>
internal readonly record struct SyncPosition(long Collection, long Items, long Removals)
{
    public static SyncPosition? Parse(string token)
    {
        var parts = token.Split('-', 4);
        return parts.Length is 2 or 3 && Number(parts[0]) is { } collection && Number(parts[1]) is { } items
            && Number(parts[^1]) is { } removals && removals >= items
                ? new SyncPosition(collection, items, removals)
                : null;
    }

    public override string ToString() => Items == Removals
        ? string.Create(CultureInfo.InvariantCulture, $"{Collection}-{Items}")
        : string.Create(CultureInfo.InvariantCulture, $"{Collection}-{Items}-{Removals}");

    private static long? Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
