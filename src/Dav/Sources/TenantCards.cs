using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using MailCluster.Actors.Collections;
using MailCluster.Calendars.Content;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Calendars;

namespace MailCluster.Dav.Sources;

/// <summary>
/// The address book of a tenant's users and groups. No card is stored: each is written when it is needed, and its ETag
/// is a hash of its bytes.
/// </summary>
/// <param name="last">The last change before this request.</param>
internal sealed class TenantCards(
    TenantBookStore store, TenantId tenant, BookChange last, DateTimeOffset now, CancellationToken aborted)
    : IItemSource
{
    /// <summary>Stands in for a stored collection. No mailbox has one with this id.</summary>
    public static readonly Collection Book = new(default, -1, CollectionKind.AddressBook, ReservedNames.TenantBook)
    {
        Properties = Collection.Named("Directory"),
    };

    public string SyncToken => TokenOf(last);

    public async ValueTask<CollectionItem?> FindAsync(string name, bool withData) =>
        (await FindAsync([name])).FirstOrDefault();

    public async ValueTask<IEnumerable<CollectionItem>> FindAsync(IReadOnlyCollection<string> names) =>
        (await store.FindAsync(tenant, [.. names.Select(IdOf).OfType<long>()], aborted)).Select(CardOf);

    public async ValueTask<IEnumerable<CollectionItem>> ListAsync(ItemFilter filter, IReadOnlyList<string>? words) =>
        (words is null ? await store.ListAsync(tenant, long.MinValue, long.MaxValue, aborted)
            : await store.SearchAsync(tenant, words, aborted)).Select(CardOf);

    public IAsyncEnumerable<CollectionItem> ReadAsync(IEnumerable<CollectionItem> items) => items.ToAsyncEnumerable();

    /// <summary>A token names a row of the log. While a first listing is truncated, the last id follows.</summary>
    public async ValueTask<SourceChanges?> ListChangesAsync(string? syncToken, int limit)
    {
        if (syncToken is null)
        {
            return await ListFirstAsync(last, long.MinValue, limit);
        }

        if (syncToken == SyncToken)
        {
            return new([], [], syncToken, IsTruncated: false);
        }

        var parts = syncToken.Split('.', 3);
        if (parts.Length < 2 || Number(parts[0]) is not { } version
            || await store.ListChangesAsync(tenant, version, parts.Length == 2 ? limit + 2L : 1, aborted)
                is not [var since, .. var later]
            || TokenOf(since) != $"{parts[0]}.{parts[1]}")
        {
            return null;
        }

        if (parts is [_, _, var position])
        {
            return Number(position) is { } after ? await ListFirstAsync(since, after, limit) : null;
        }

        var changes = later.Take(limit).ToList();
        long[] ids = [.. changes.Select(static change => change.Entry).Distinct()];
        var entries = await store.FindAsync(tenant, ids, aborted);
        return new(
            entries.Select(CardOf), ids.Except(entries.Select(static entry => entry.Id)).Select(NameOf),
            TokenOf(changes.LastOrDefault(since)), later.Length > limit);
    }

    private static string TokenOf(BookChange change) =>
        string.Create(CultureInfo.InvariantCulture, $"{change.Version}.{change.Stamp}");

    private static long? Number(string text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number : null;

    private static string NameOf(long id) =>
        string.Create(CultureInfo.InvariantCulture, $"{(id < 0 ? "group" : "user")}-{Math.Abs(id)}.vcf");

    private static long? IdOf(string name) => name.Split('-', '.') is [var kind, var digits, _]
        && Number(digits) is { } number && (kind == "group" ? -number : number) is var id && NameOf(id) == name
            ? id : null;

    /// <summary>The listing ends at the state in which it began. Later changes follow in the next one.</summary>
    private async ValueTask<SourceChanges> ListFirstAsync(BookChange start, long after, int limit)
    {
        var entries = await store.ListAsync(tenant, after, limit + 1L, aborted);
        var token = entries.Length <= limit ? TokenOf(start)
            : string.Create(CultureInfo.InvariantCulture, $"{TokenOf(start)}.{entries[limit - 1].Id}");
        return new(entries.Take(limit).Select(CardOf), [], token, token != SyncToken);
    }

    /// <summary>
    /// A group is an ordinary card, because clients turn a card of the kind "group" into a label without an address.
    /// </summary>
    private CollectionItem CardOf(BookEntry entry)
    {
        var (name, shown) = (NameOf(entry.Id), entry.Name ?? entry.Address ?? "");
        var uid = $"mailcluster-{name[..name.IndexOf('.', StringComparison.Ordinal)]}";

        // Only the full name is known. Its last word is taken as the family name, by which clients sort.
        var space = entry.Id < 0 ? -1 : shown.LastIndexOf(' ');
        var (family, given) = (shown[(space + 1)..], shown[..Math.Max(space, 0)]);
        var card = new Component("VCARD").Add("VERSION", "3.0").Add("UID", uid).Add(ContentLine.CreateText("FN", shown))
            .Add("N", $"{ContentLine.Escape(family)};{ContentLine.Escape(given)};;;");
        if (entry.Address is { } address)
        {
            card.Add(ContentLine.CreateText("EMAIL", address).WithParameter("TYPE", "INTERNET"));
        }

        var data = card.ToBytes();
        var version = BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(data)) & long.MaxValue;
        return new(Book.Id, name, version, new(uid, "VCARD"), data.Length, now) { Data = data };
    }
}
