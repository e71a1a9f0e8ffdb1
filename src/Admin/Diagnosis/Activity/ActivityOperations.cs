using System.Collections.Immutable;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Diagnosis;

namespace MailCluster.Admin.Diagnosis.Activity;

/// <summary>
/// Shows what all nodes counted in the last hours, and the recent logins of a user. The last minute of other nodes is
/// missing.
/// </summary>
internal sealed class ActivityOperations(
    CallerDirectory lookup, IActivityStore store, ActivityRecorder recorder, LoginRecorder logins, ISpoolStore spool,
    TimeProvider time,
    QuarantineSize quarantine)
{
    private const int DefaultHours = 24;
    private const int TopCount = 15;

    /// <param name="hours">The number of hours, including the present one. Default: 24.</param>
    public async Task<Outcome<ActivityView>> ShowAsync(Caller caller, int? hours, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        if (hours is < 1 or > ActivityRecorder.HoursKept)
        {
            return Refusal.Invalid("\"hours\"", $"Use a number from 1 to {ActivityRecorder.HoursKept}.");
        }

        await recorder.FlushAsync();
        var count = hours ?? DefaultHours;
        var first = ActivityRecorder.HourOf(time.GetUtcNow()).AddHours(1 - count);
        var rows = await store.ListAsync(first, cancellationToken);
        var views = Hours(rows.ToLookup(static row => row.Hour), first, count);
        var queued = quarantine.Queued(spool.Count);
        views[^1] = views[^1] with { Queue = Math.Max(views[^1].Queue, queued) };
        return new ActivityView(
            views, queued, Top(rows, static row => row.Reasons), Top(rows, static row => row.Connections),
            Top(rows, static row => row.Refusals));
    }

    public Task<Outcome<Page<RecentLoginView>>> ListLoginsAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken)
        .RunAsync<Page<RecentLoginView>>(async account =>
        {
            var found = logins.Waiting(account.Id);
            found.AddRange(await store.ListLoginsAsync(account.Id, logins.Oldest, cancellationToken));
            var newest = found.OrderByDescending(static login => login.Time)
                .DistinctBy(static login => (login.Protocol, login.Source, login.Person))
                .Take(ActivityStore.LoginsPerUserMax)
                .Select(static login => new RecentLoginView(login.Time, login.Protocol, login.Source, login.Person));
            return new Page<RecentLoginView>([.. newest], null);
        });

    private static ActivityHourView[] Hours(ILookup<DateTimeOffset, ActivityHour> rows, DateTimeOffset first, int count)
    {
        var views = new ActivityHourView[count];
        var queue = 0L;
        for (var index = 0; index < count; index++)
        {
            var start = first.AddHours(index);
            var events = rows[start].SelectMany(static row => row.Events).ToLookup(static one => one.Name);
            long Sum(string name) => events[name].Sum(static one => one.Count);

            // Every node sees the whole queue. An hour without rows keeps the length that was last seen.
            views[index] = new(
                start, Sum(ActivityEvents.Delivered), Sum(ActivityEvents.Sent), Sum(ActivityEvents.Returned),
                Sum(ActivityEvents.Refused), Sum(ActivityEvents.LoginFailed), Sum(ActivityEvents.Connected),
                rows[start].Select(static row => row.QueuePeak).Append(queue).Max());
            queue = rows[start].MaxBy(static row => row.Written)?.QueueLast ?? queue;
        }

        return views;
    }

    private static ActivityCountView[] Top(
        ImmutableArray<ActivityHour> rows, Func<ActivityHour, ImmutableArray<NamedCount>> counts)
    {
        var totals = new TopCounts(int.MaxValue);
        foreach (var (name, count) in rows.SelectMany(row => counts(row)))
        {
            totals.Add(name, count);
        }

        return [.. totals.Top(TopCount).Select(static total => new ActivityCountView(total.Name, total.Count))];
    }
}
