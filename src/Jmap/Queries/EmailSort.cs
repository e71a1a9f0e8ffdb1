using MailCluster.Jmap.Core;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Jmap.Queries;

/// <summary>The sort of an Email/query (RFC 8621 §4.4.2). The default and the last resort is newest first.</summary>
internal sealed class EmailSort
{
    private static readonly Dictionary<string, SortField> Fields = new()
    {
        ["receivedAt"] = SortField.Arrival,
        ["size"] = SortField.Size,
        ["from"] = SortField.DisplayFrom,
        ["to"] = SortField.DisplayTo,
        ["subject"] = SortField.Subject,
        ["sentAt"] = SortField.Date,
    };

    private readonly (Comparator By, EmailFilter? Test)[] _keys;

    public EmailSort(JmapCall call, QueryTerms terms)
    {
        _keys = Array.ConvertAll(terms.ReadSort(Properties), static by =>
            (by, Fields.ContainsKey(by.Property) ? null : EmailFilter.OfKeyword(by.Property, by.Keyword ?? "")));
        if (_keys.Any(static key => key is ({ Keyword: null }, not null)))
        {
            call.Arguments.Refuse("sort", "needs a 'keyword' to sort by a keyword");
        }
    }

    public static string[] Properties { get; } =
        [.. Fields.Keys, "hasKeyword", "allInThreadHaveKeyword", "someInThreadHaveKeyword"];

    /// <summary>The index has this order, so a query need not read beyond its window.</summary>
    public bool IsByArrival => _keys is [] or [{ By.Property: "receivedAt" }];

    public bool IsOldestFirst => _keys is [{ By: { Property: "receivedAt", IsAscending: true } }];

    /// <summary>The keyword, if the order is newest first except that Emails with one keyword come on top.</summary>
    public string? PinnedBy =>
        _keys is [{ By.IsAscending: false } first, .. [] or [{ By: { Property: "receivedAt", IsAscending: false } }]]
            ? first.Test?.Mark : null;

    public EmailFacts Needs => _keys.Aggregate(EmailFacts.None, static (all, key) => all | (key.Test?.Needs ?? 0));

    public async ValueTask<IEnumerable<StoredEmail>> SortAsync(EmailScan scan, List<StoredEmail> emails)
    {
        // IMAP's cache of sort keys expects this order.
        emails.Sort(static (left, right) => left.Message.Number.CompareTo(right.Message.Number));
        var columns = await scan.ReadColumnsAsync(
            emails, _keys.Where(static key => key.Test is null).Select(static key => Fields[key.By.Property]));
        var order = Enumerable.Range(0, emails.Count).OrderBy(static _ => 0);
        foreach (var (by, test) in _keys)
        {
            var matching = (test is null ? [] : await test.SelectAsync(scan, emails))
                .Select(static one => one.Id).ToHashSet();
            order = test is null
                ? order.CreateOrderedEnumerable(
                    static at => at, Comparer<int>.Create(columns[Fields[by.Property]].Compare), !by.IsAscending)
                : order.CreateOrderedEnumerable(at => matching.Contains(emails[at].Id), null, !by.IsAscending);
        }

        return order.ThenByDescending(at => (emails[at].Message.InternalDate, emails[at].Id.Value))
            .Select(at => emails[at]);
    }
}
