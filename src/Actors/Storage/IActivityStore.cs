using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

internal readonly record struct NamedCount(string Name, long Count);

/// <summary>The counts of one node process for one hour.</summary>
/// <param name="Run">A random number that the node chose at its start.</param>
/// <param name="Events">Counts by the names in <see cref="ActivityEvents"/>.</param>
/// <param name="Reasons">The most frequent reasons for a refusal.</param>
/// <param name="Connections">The client addresses with the most connections.</param>
/// <param name="Refusals">The client addresses with the most refusals and failed logins.</param>
internal sealed record ActivityHour(
    DateTimeOffset Hour, long Run, DateTimeOffset Written, long QueuePeak, long QueueLast,
    ImmutableArray<NamedCount> Events, ImmutableArray<NamedCount> Reasons, ImmutableArray<NamedCount> Connections,
    ImmutableArray<NamedCount> Refusals);

/// <param name="Protocol">smtp, pop3, imap, jmap, sieve, dav or console.</param>
internal sealed record RecentLogin(AccountId Account, string Protocol, string Source, DateTimeOffset Time)
{
    /// <summary>The address of the member or master user who has opened the mailbox. Null for its own user.</summary>
    public string? Person { get; init; }
}

/// <summary>Stores the hourly counts of all nodes, and the recent logins of each user.</summary>
internal interface IActivityStore
{
    /// <summary>Replaces the row of this hour and run, and deletes the rows of hours before the given time.</summary>
    Task WriteAsync(ActivityHour hour, DateTimeOffset oldest, CancellationToken cancellationToken);

    /// <summary>Lists the rows of all nodes, newest hour first.</summary>
    ValueTask<ImmutableArray<ActivityHour>> ListAsync(DateTimeOffset since, CancellationToken cancellationToken);

    /// <summary>Adds logins, keeps only the newest of each of their users, and deletes some expired ones.</summary>
    /// <param name="logins">No two may have the same account, protocol, source and person.</param>
    Task AddLoginsAsync(IReadOnlyList<RecentLogin> logins, DateTimeOffset oldest, CancellationToken cancellationToken);

    /// <summary>Lists a user's logins, newest first.</summary>
    ValueTask<ImmutableArray<RecentLogin>> ListLoginsAsync(
        AccountId account, DateTimeOffset since, CancellationToken cancellationToken);
}
