using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Shared.Mailboxes.Emails;

namespace MailCluster.Jmap.Threads;

/// <summary>Thread/get, and the changes of Threads and Emails (RFC 8621 §3.1, §3.2 and §4.3).</summary>
internal sealed class ThreadFeature : JmapFeature
{
    private const int BytesPerId = 100;

    public override IEnumerable<JmapMethod> Methods =>
    [
        new("Thread/get", Capability.Mail, GetAsync),
        new("Thread/changes", Capability.Mail, static call => ListChangesAsync(call, ofThreads: true)),
        new("Email/changes", Capability.Mail, static call => ListChangesAsync(call, ofThreads: false)),
    ];

    private static async ValueTask<MethodResult> GetAsync(JmapCall call)
    {
        const int max = CoreFeature.MaxObjectsInGet;
        var get = new GetCall(call, ["emailIds"]);
        if (get.Check() is { } error)
        {
            return error;
        }

        var account = await call.OpenAccountAsync();
        var (_, ids) = await call.ReadAsync(account, reader => get.Ids is null
            ? reader.ListAsync(new(), isAscending: false, max)
                .SelectMany(static page => page.Select(static row => row.Thread)).Distinct().Take(max + 1).ToListAsync()
            : new([.. get.Ids.Select(static id => Ids.Parse('T', id)).OfType<long>()]));
        if (ids.Count > max)
        {
            return JmapError.TooManyObjects(max);
        }

        var (_, threads) = await call.ReadAsync(account, reader => reader.FindThreadsAsync(ids));
        return !call.Request.TryReserve(threads.Sum(static thread => thread.Count()) * BytesPerId)
            ? JmapError.ResponseTooLarge
            : get.Respond(account.ThreadState, threads.Select(static thread => new JsonObject
            {
                ["id"] = Ids.Format('T', thread.Key),
                ["emailIds"] = thread.Select(static email => Ids.Of(email.Id)).ToJson(),
            }));
    }

    private static async ValueTask<MethodResult> ListChangesAsync(JmapCall call, bool ofThreads)
    {
        var asked = new ChangesCall(call);
        if (asked.Check() is { } error)
        {
            return error;
        }

        var account = await call.OpenAccountAsync(withCounts: !ofThreads);
        var (now, state, type) = ofThreads
            ? (account.ThreadModSeq, account.ThreadState, 'T') : (account.EmailModSeq, account.EmailState, 'M');
        if (ChangeRange.Parse(asked.SinceState, account, account.Floor, now) is not { } range)
        {
            return JmapError.CannotCalculateChanges;
        }

        var changes = new List<Change>();
        var page = new ChangePage(ofThreads, range.Since, range.After, Math.Max(asked.MaxChanges + 1, 128));
        for (var hasMore = range.Since < range.Until; hasMore && changes.Count <= asked.MaxChanges;)
        {
            var (_, found) = await call.ReadAsync(account, reader => reader.ListChangesAsync(page));
            if (found is null)
            {
                return JmapError.CannotCalculateChanges;
            }

            changes.AddRange(
                from rows in found
                let change = Compare(rows, range)
                where change.Was != change.Is || (change.Is && (!ofThreads || HasOtherEmails(rows, range)))
                select change);
            (hasMore, page) = (found.Count == page.Limit, page with { After = found.LastOrDefault()?.Key ?? 0 });
        }

        return range.Respond(asked, changes, type, account, state);
    }

    private static Change Compare(IGrouping<long, IndexedRow> rows, ChangeRange range) =>
        new(rows.Key, rows.Any(row => row.ExistedAt(range.Since)), rows.Any(row => row.ExistedAt(range.Until)));

    /// <summary>A move does not update a thread. A temporary \Deleted does, and leaves two rows.</summary>
    private static bool HasOtherEmails(IEnumerable<IndexedRow> thread, ChangeRange range) =>
        thread.Where(row => row.Gone == 0 || row.Gone > range.Since).GroupBy(static row => row.Body.Value).Any(rows =>
            Compare(rows, range) is not { Was: true, Is: true }
            || rows.DistinctBy(static row => row.Number).Count() < rows.Count());
}
