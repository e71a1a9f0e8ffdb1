using System.Globalization;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.JunkControl;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Admin.Filters.Learning;

/// <summary>Turns mail that users have read and kept into lessons, so that they need not archive anything.</summary>
internal sealed class KeptMailJobs(JunkOptions options, KeptMailStore store, TimeProvider time)
{
    /// <summary>The pause between two batches of mailboxes while the host has few such lessons.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);

    /// <summary>The time between two passes, and between finding a message and confirming that it is kept.</summary>
    private TimeSpan Interval => TimeSpan.FromSeconds(Math.Clamp(options.WantedAfter.TotalSeconds / 4, 1, 900));

    public Job[] CreateJobs() => !options.Learns ? [] :
    [
        new("junk-kept-mail", JobScope.Cluster, Interval, CollectAsync) { CanWait = true },
        new("junk-lesson-review", JobScope.Cluster, options.PollInterval, ReviewAsync) { CanWait = true },
    ];

    private async Task<JobStep> ReviewAsync(string position, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        return JobStep.MoreIf(await store.ConfirmAsync(now - Interval, now - options.WantedAfter, cancellationToken));
    }

    private async Task<JobStep> CollectAsync(string position, CancellationToken cancellationToken)
    {
        var (after, now) = (position == "" ? 0 : long.Parse(position, CultureInfo.InvariantCulture), time.GetUtcNow());
        var (last, isFull) = await store.CollectAsync(after, now - options.WantedAfter, now, cancellationToken);
        return last is { } mailbox
            ? JobStep.More(mailbox.ToString(CultureInfo.InvariantCulture), isFull ? Interval : Pause) : JobStep.Done;
    }
}
