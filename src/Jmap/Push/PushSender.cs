using System.Globalization;
using System.Threading.Channels;
using MailCluster.Actors;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Storage.Stores;

namespace MailCluster.Jmap.Push;

/// <summary>
/// Sends changes to the subscriptions of the users whose mailboxes this node owns. Only their mailboxes are watched,
/// so all others pay nothing. The states last sent are stored, and a new owner continues from them (decision 90).
/// </summary>
internal sealed class PushSender(
    Subscriptions subscriptions, StateWatches watches, PushClient client, ClusterUpgrade upgrade, ISqlEngine engine,
    TrialRestore trial, TimeProvider time, ILogger<PushSender> log, IShardHomes? owners = null) : IDisposable
{
    private const int UsersPerBatch = 1000;

    /// <summary>So many states always fit into the 3,993 bytes of a message (RFC 8291 §4).</summary>
    private const int StatesPerMessage = 27;

    /// <summary>The changes within this time after a message share the next one. Each failure doubles it.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMax = TimeSpan.FromHours(1);
    private static readonly TimeSpan OutagePause = TimeSpan.FromSeconds(10);

    private readonly Dictionary<AccountId, Subscriber> _users = [];
    private readonly SemaphoreSlim _reads = new(8);
    private volatile bool _isStopped;
    private Job? _job;

    /// <summary>The job finds this node's users after a start, a move of shards, or a lost notice.</summary>
    public Job CreateJob()
    {
        engine.DirectoryChanged += OnNoticed;
        return _job = new("jmap-push", JobScope.Shard, Job.IdleInterval, FindUsersAsync) { HasOutsideEffects = true };
    }

    public void Dispose()
    {
        engine.DirectoryChanged -= OnNoticed;
        _isStopped = true;
        WakeAll();
        _reads.Dispose();
    }

    private bool IsOurs(AccountId user) => !_isStopped && !trial.IsOn && upgrade.IsPast07
        && (owners ?? LoneHomes.Instance).Find(ShardId.Of(user.Mailbox)).Kind == HomeKind.Here;

    private async Task<JobStep> FindUsersAsync(string position, CancellationToken cancellationToken)
    {
        var after = position.Length == 0 ? 0 : long.Parse(position, CultureInfo.InvariantCulture);
        var users = await subscriptions.Store.ListUsersAsync(after, UsersPerBatch, cancellationToken);
        foreach (var user in users)
        {
            Wake(user, isChanged: false);
        }

        return users.Length < UsersPerBatch ? JobStep.Done
            : JobStep.More(users[^1].Value.ToString(CultureInfo.InvariantCulture));
    }

    private void OnNoticed(string name)
    {
        if (name == ChangeTopic.Everything)
        {
            WakeAll();
            _job?.Wake();
        }
        else if (PushStore.ParseNotice(name) is { } user)
        {
            Wake(user, isChanged: true);
        }
    }

    private void WakeAll()
    {
        lock (_users)
        {
            _users.Keys.ToList().ForEach(user => Wake(user, isChanged: true));
        }
    }

    /// <param name="isChanged">The user's subscriptions must be read again.</param>
    private void Wake(AccountId id, bool isChanged)
    {
        lock (_users)
        {
            if (!_users.TryGetValue(id, out var user) && IsOurs(id))
            {
                user = _users[id] = new(id);

                // The task must not keep the audit scope or the trace of the request that caused the notice.
                ThreadPool.UnsafeQueueUserWorkItem(state => _ = ServeAsync(state), user, preferLocal: false);
            }

            if (isChanged)
            {
                user?.IsStale = true;
            }

            user?.Wake();
        }
    }

    private async Task ServeAsync(Subscriber user)
    {
        using var timer = time.CreateTimer(_ => user.Wake(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        while (await user.Wakes.Reader.ReadAsync() && !TryEnd(user))
        {
            var pause = Pause;
            try
            {
                var states = await ReadAsync(user);
                var due = await Task.WhenAll(user.All.Select(one => SendAsync(user, one, states)));
                var wait = due.DefaultIfEmpty().Min() - time.GetUtcNow();
                timer.Change(new(Math.Clamp(wait.Ticks, 0, TimeSpan.TicksPerDay)), Timeout.InfiniteTimeSpan);
                pause = states is [] ? TimeSpan.Zero : pause;
            }
            catch (Exception e)
            {
                if (e is not (StoreUnavailableException or AskFailedException) && !_isStopped)
                {
                    JmapLog.PushFailed(log, user.Id.Value, e);
                }

                user.IsStale = true;
                timer.Change(OutagePause, Timeout.InfiniteTimeSpan);
            }

            await Task.Delay(pause, time);
        }

        user.Watch?.Dispose();
    }

    private bool TryEnd(Subscriber user)
    {
        lock (_users)
        {
            return (!IsOurs(user.Id) || user is { IsStale: false, All: [] }) && _users.Remove(user.Id);
        }
    }

    private async Task<TypeState[]> ReadAsync(Subscriber user)
    {
        await _reads.WaitAsync();
        try
        {
            if (user.IsStale)
            {
                user.Watch?.Dispose();
                (user.IsStale, user.Watch) = (false, null);
                user.All = await subscriptions.ListAsync(user.Id);
                user.Backoffs = user.All.ToDictionary(
                    static one => one.Row.Id, one => user.Backoffs.GetValueOrDefault(one.Row.Id) ?? new());
            }

            await subscriptions.PruneAsync(user.All);
            user.Watch ??= user.All is not [var first, ..] ? null
                : watches.Add(first.Login.ToUser(), type => user.All.Exists(one => one.Wants(type)), user.Wake);
            return user.All.Exists(static one => one.IsVerified)
                ? await user.Watch!.ReadAsync(CancellationToken.None) : [];
        }
        finally
        {
            _reads.Release();
        }
    }

    /// <returns>When the subscription needs the next look even without a change.</returns>
    private async Task<DateTimeOffset> SendAsync(Subscriber user, Subscription to, TypeState[] states)
    {
        var backoff = user.Backoffs[to.Row.Id];
        var changed = states.Where(one => to.Wants(one.Type)).Except(TypeState.Parse(to.Row.Pushed)).ToArray();
        if (changed is [] || time.GetUtcNow() < backoff.Until)
        {
            return changed is [] ? to.Row.Expires : backoff.Until;
        }

        foreach (var part in changed.Chunk(StatesPerMessage))
        {
            var answer = await client.PostAsync(
                to, TypeState.ToChange(part), isUrgent: part.Any(static one => one.Type == "EmailDelivery"));
            if (answer.Status is StatusCodes.Status404NotFound or StatusCodes.Status410Gone)
            {
                await subscriptions.Store.RemoveAsync(to.Row);
                user.IsStale = true;
            }

            if (!answer.IsSuccess)
            {
                backoff.Pause = new(Math.Min(backoff.Pause.Ticks * 2, PauseMax.Ticks));
                return backoff.Until = time.GetUtcNow().AddTicks(
                    Math.Clamp(answer.RetryAfter?.Ticks ?? 0, backoff.Pause.Ticks, TimeSpan.TicksPerDay));
            }
        }

        (backoff.Pause, to.Row) = (Pause, to.Row with { Pushed = TypeState.Format(states) });
        await subscriptions.Store.MarkPushedAsync(to.Row, to.Row.Pushed);
        return to.Row.Expires;
    }

    private sealed class Backoff
    {
        public TimeSpan Pause { get; set; } = PushSender.Pause;

        public DateTimeOffset Until { get; set; }
    }

    private sealed class Subscriber(AccountId id)
    {
        public AccountId Id => id;

        public Channel<bool> Wakes { get; } = Channel.CreateBounded<bool>(1);

        public bool IsStale { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = true;

        public List<Subscription> All { get; set; } = [];

        public Dictionary<long, Backoff> Backoffs { get; set; } = [];

        public StateWatch? Watch { get; set; }

        public void Wake() => Wakes.Writer.TryWrite(true);
    }
}
