using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Emails;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Messages;
using MailCluster.Shared;

namespace MailCluster.Jmap.Queries;

/// <summary>Email/query and Email/queryChanges (RFC 8621 §4.4 and §4.5).</summary>
internal sealed class QueryFeature(
    MessageSearch search, IMailStore store, EmailContents contents, FolderUses uses, TimeProvider time) : JmapFeature
{
    /// <summary>After more changes than this, a new query is cheaper for both sides.</summary>
    private const int ChangesMax = 5000;

    /// <summary>If other clients overtake this many comparisons, the client is told to query again.</summary>
    private const int ComparisonsMax = 3;

    /// <summary>A comparison is not repeated after this time, because a slow one would be overtaken again.</summary>
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(10);

    public override IEnumerable<JmapMethod> Methods =>
    [
        new("Email/query", Capability.Mail, ListAsync),
        new("Email/queryChanges", Capability.Mail, ListChangesAsync),
    ];

    private static async ValueTask<MethodResult> QueryAsync(QueryCall asked, EmailQuery query, EmailScan scan)
    {
        var (total, anchor, hits) = (query.FindTotal(scan.Account), Ids.Email(asked.Anchor), new List<Hit>());
        var needsAll = asked.CalculateTotal && total is null;
        var end = needsAll || asked.Anchor is not null || asked.Position < 0
            ? int.MaxValue : asked.Position + asked.Limit;
        await foreach (var hit in query.RunAsync(scan, anchor is null ? end : 4 * asked.Limit))
        {
            end = hit.Id == anchor && !needsAll ? Math.Max(hits.Count + asked.AnchorOffset, 0) + asked.Limit : end;
            hits.Add(hit);
            if (hits.Count >= end)
            {
                break;
            }
        }

        foreach (var hit in hits.TakeLast(CoreFeature.MaxObjectsInGet))
        {
            scan.Account.QueriedThreads[hit.Id] = hit.Thread;
        }

        return asked.Respond(query.StateOf(scan.Account), true, hits, static hit => Ids.Of(hit.Id), total);
    }

    /// <summary>Removes every Email whose place may have changed, and adds those that are among the results.</summary>
    private static async ValueTask<MethodResult> CompareAsync(QueryChangesCall asked, EmailQuery query, EmailScan scan)
    {
        var account = scan.Account;
        var now = query.UsesKeywords ? account.EmailModSeq : account.ThreadModSeq;
        if (ChangeRange.Parse(asked.SinceQueryState, account, account.Floor, now) is not { After: 0 } range
            || await FindTouchedAsync(query, scan, range) is not { } touched)
        {
            return JmapError.CannotCalculateChanges;
        }

        var isImmutable = query is { Folder: null, UsesKeywords: false, Collapses: false }
            && !query.Uses(EmailFacts.Folders);
        var upTo = isImmutable ? Ids.Email(asked.UpToId) : null;
        var (total, count, added, last) = (query.FindTotal(account), 0, new List<(string, int)>(), (Hit?)null);
        var pending = touched.Values.Where(static one => one.Is).Select(one => KeyOf(one.Hit)).ToHashSet();
        await using var hits = query.RunAsync(scan, pending.Count).GetAsyncEnumerator();
        for (; NeedsMore() && await hits.MoveNextAsync(); count++)
        {
            if (last is null && touched.ContainsKey(hits.Current.Id))
            {
                added.Add((Ids.Of(hits.Current.Id), count));
            }

            _ = pending.Remove(KeyOf(hits.Current));
            last = hits.Current.Id == upTo ? hits.Current : last;
        }

        var removed = touched.Values
            .Where(one => one.Was && !(last is { } end && query.Sort.IsByArrival && query.IsAfter(one.Hit, end)));
        return asked.Respond(
            query.StateOf(account), total ?? count, [.. removed.Select(static one => Ids.Of(one.Hit.Id))], added);

        long KeyOf(Hit hit) => query.Collapses ? hit.Thread : hit.Id.Value;

        bool NeedsMore() => (asked.CalculateTotal && total is null)
            || (last is null && (upTo is null ? pending.Count : touched.Count) > 0);
    }

    /// <summary>
    /// Returns the Emails whose place may have changed, and whether each was and is in the query's folder. Returns null
    /// if they are too many or no longer known.
    /// </summary>
    private static async ValueTask<Dictionary<BodyId, (Hit Hit, bool Was, bool Is)>?> FindTouchedAsync(
        EmailQuery query, EmailScan scan, ChangeRange range)
    {
        var found = range.Since == range.Until ? []
            : await scan.Reader.ListChangesAsync(new(OfThreads: !query.UsesKeywords, range.Since, 0, ChangesMax));
        if (found is not { Count: < ChangesMax })
        {
            return null;
        }

        var touched = new Dictionary<BodyId, (Hit Hit, bool Was, bool Is)>();
        foreach (var rows in found.SelectMany(static rows => rows).GroupBy(static row => row.Body))
        {
            var inside = rows.Where(row => row.Folder == (query.Folder ?? row.Folder)).ToList();
            if (query.UsesKeywords || (query.Uses(EmailFacts.Folders) ? rows : inside.AsEnumerable())
                .Any(row => Math.Max(row.Created, row.Gone) > range.Since))
            {
                touched[rows.Key] = (
                    Hit.Of(rows.First()), inside.Exists(row => row.ExistedAt(range.Since)),
                    inside.Exists(row => row.ExistedAt(range.Until)));
            }
        }

        long[] threads = query.Collapses || query.Uses(EmailFacts.Threads)
            ? [.. touched.Values.Select(static one => one.Hit.Thread)] : [];
        await foreach (var thread in scan.ListThreadsAsync(threads))
        {
            foreach (var email in thread.Where(one => query.Folder is not { } folder || one.Folders.Contains(folder)))
            {
                _ = touched.TryAdd(email.Id, (Hit.Of(email), true, true));
            }
        }

        return touched;
    }

    private ValueTask<MethodResult> ListAsync(JmapCall call)
    {
        var asked = new QueryCall(call);
        return RunAsync(call, asked, new(call, asked), QueryAsync);
    }

    /// <summary>
    /// The positions of added Emails are read later than the state. A change in between would shift them, and leave the
    /// client's list in the wrong order (RFC 8620 §5.6). So they count only if the state is still the same afterwards.
    /// </summary>
    private async ValueTask<MethodResult> ListChangesAsync(JmapCall call)
    {
        var stopwatch = new TurnStopwatch(time);
        for (var attempt = 1; attempt <= ComparisonsMax && stopwatch.Worked < RetryTime; attempt++)
        {
            var asked = new QueryChangesCall(call);
            var query = new EmailQuery(call, asked);
            var result = await RunAsync(call, asked, query, CompareAsync);
            if (result.Value?["added"] is not JsonArray { Count: > 0 })
            {
                return result;
            }

            var current = await call.CatchUpAsync(call.Account.Mailbox);
            if (query.StateOf(current) == result.Value["newQueryState"].AsText())
            {
                return result;
            }
        }

        return JmapError.CannotCalculateChanges;
    }

    private async ValueTask<MethodResult> RunAsync<T>(
        JmapCall call, T asked, EmailQuery query, Func<T, EmailQuery, EmailScan, ValueTask<MethodResult>> answer)
        where T : QueryTerms
    {
        if (asked.Check() is { } error)
        {
            return error;
        }

        var account = await call.OpenAccountAsync(withCounts: asked is QueryChangesCall && query.UsesKeywords);
        using var share = query.IsListing ? null : new BulkReads(call.Request.User.Tenant);
        var deadline = new SearchDeadline(time, call.Request.Aborted);
        var answers = new SearchAnswers(search, store.Tenants, account.Owner, deadline);
        try
        {
            var (_, result) = await call.ReadAsync(
                account, reader => answer(asked, query, new(reader, query.Folder, answers, deadline, contents, uses)));
            return result;
        }
        catch (TimeoutException)
        {
            return JmapError.Unavailable with { Description = "The search took too long. Narrow it, or try again." };
        }
    }
}
