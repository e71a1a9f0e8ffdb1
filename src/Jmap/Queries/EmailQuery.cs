using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Jmap.Core;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Jmap.Queries;

/// <summary>An Email in the results of a query.</summary>
internal readonly record struct Hit(BodyId Id, long Thread, long Received)
{
    public static Hit Of(IndexedRow row) => new(row.Body, row.Thread, row.Received);

    public static Hit Of(StoredEmail email) => new(email.Id, email.Thread, email.Message.InternalDate);
}

/// <summary>The arguments that Email/query and Email/queryChanges share.</summary>
internal sealed class EmailQuery
{
    /// <summary>A lookup in the full-text index costs about the same for few Emails as for this many.</summary>
    private const int SearchedAtOnce = 65_536;

    private readonly EmailRange _range;
    private readonly EmailFilter _filter;

    public EmailQuery(JmapCall call, QueryTerms terms)
    {
        (_range, _filter) = EmailFilter.Read(call, terms);
        (Sort, Collapses) = (new(call, terms), call.Arguments.Flag("collapseThreads") ?? false);
    }

    /// <summary>The folder that all results are in, or null.</summary>
    public FolderId? Folder => _range.Folder;

    public EmailSort Sort { get; }

    public bool Collapses { get; }

    /// <summary>The index alone answers the query.</summary>
    public bool IsListing => _filter.Needs == EmailFacts.None && Sort.IsByArrival;

    /// <summary>If false, the results change only when messages come or go.</summary>
    public bool UsesKeywords => Uses(EmailFacts.Keywords | EmailFacts.Threads);

    public bool Uses(EmailFacts any) => ((_filter.Needs | Sort.Needs) & any) != 0;

    public string StateOf(MailAccount account) => UsesKeywords ? account.EmailState : account.ThreadState;

    /// <summary>Returns null if the results must be counted.</summary>
    public int? FindTotal(MailAccount account) =>
        _filter.Needs != EmailFacts.None || _range.HasTimes || Folder is not { } folder ? null
        : Collapses ? account.CountsOf(folder).Threads : account.CountsOf(folder).Emails;

    /// <summary>Compares two Emails of a query that is sorted by arrival.</summary>
    public bool IsAfter(Hit one, Hit other) =>
        (one.Received, one.Id.Value).CompareTo((other.Received, other.Id.Value)) * (Sort.IsOldestFirst ? 1 : -1) > 0;

    /// <summary>Returns the results in order. It reads on only when the caller asks for more.</summary>
    /// <param name="expected">About how many results the caller needs.</param>
    public IAsyncEnumerable<Hit> RunAsync(EmailScan scan, long expected)
    {
        var rows = Math.Clamp(Collapses ? 4 * expected : expected, 32, int.MaxValue);
        var hits = ListAsync(scan, (int)rows).SelectMany(static page => page);
        return Collapses ? hits.DistinctBy(static hit => hit.Thread) : hits;
    }

    /// <summary>Usually few Emails are unread, tagged or pinned, and the database finds them faster.</summary>
    private async IAsyncEnumerable<IEnumerable<Hit>> ListAsync(EmailScan scan, int firstPage)
    {
        HashSet<BodyId>? pinned = null;
        if ((_filter.Mark ?? Sort.PinnedBy) is { } mark && await scan.Reader.FindMarkedAsync(_range, mark) is { } few)
        {
            pinned = [.. few.Select(static email => email.Id)];
            few = await _filter.SelectAsync(scan, few);
            var sorted = Sort.IsOldestFirst ? Enumerable.Reverse(few)
                : Sort.IsByArrival || few.Count < 2 ? few : await Sort.SortAsync(scan, few);
            yield return sorted.Select(Hit.Of);
            if (_filter.Mark is not null)
            {
                yield break;
            }
        }

        await foreach (var page in ScanAsync(scan, firstPage, isByArrival: Sort.IsByArrival || pinned is not null))
        {
            yield return pinned is null ? page : page.Where(hit => !pinned.Contains(hit.Id));
        }
    }

    private async IAsyncEnumerable<IEnumerable<Hit>> ScanAsync(EmailScan scan, int firstPage, bool isByArrival)
    {
        firstPage = isByArrival && !Uses(EmailFacts.Body) ? firstPage : int.MaxValue;
        List<StoredEmail> untested = [], unsorted = [];
        await foreach (var page in scan.Reader.ListAsync(_range, Sort.IsOldestFirst, firstPage))
        {
            await scan.TakeTurnAsync();
            if (isByArrival && _filter.Needs == EmailFacts.None)
            {
                yield return page.Select(Hit.Of);
                continue;
            }

            var found = await scan.Reader.FindEmailsAsync(page.Select(static row => row.Body));
            untested.AddRange(page.Select(row => found.GetValueOrDefault(row.Body)).OfType<StoredEmail>());
            if (!Uses(EmailFacts.Body) || untested.Count >= SearchedAtOnce)
            {
                yield return await TestAsync();
            }
        }

        yield return await TestAsync();
        if (unsorted.Count > 0)
        {
            yield return (await Sort.SortAsync(scan, unsorted)).Select(Hit.Of);
        }

        async ValueTask<IEnumerable<Hit>> TestAsync()
        {
            var matching = await _filter.SelectAsync(scan, untested);
            untested = [];
            unsorted.AddRange(isByArrival ? [] : matching);
            return isByArrival ? matching.Select(Hit.Of) : [];
        }
    }
}
