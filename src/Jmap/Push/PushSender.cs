using System.Collections.Immutable;
using System.Globalization;
using System.Threading.Channels;
using MailCluster.Actors;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Jmap.Push;

/// <summary>
/// Sends changes to the subscriptions of the users whose mailboxes this node owns. Only their mailboxes are watched,
/// so all others pay nothing. The states last sent are stored, and a new owner continues from them (decision 90).
/// </summary>
internal sealed class PushSender(
    Subscriptions subscriptions, StateWatches watches, PushClient client, ProfileCache cache,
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
        cache.Noticed += OnNoticed;
        return _job = new("jmap-push", JobScope.Shard, Job.IdleInterval, FindUsersAsync) { HasOutsideEffects = true };
    }

    public void Dispose()
    {
        cache.Noticed -= OnNoticed;
        _isStopped = true;
        WakeAll();
        _reads.Dispose();
    }

    private bool IsOurs(AccountId user) => !_isStopped && !trial.IsOn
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

    private void OnNoticed(ImmutableArray<Notice> notices)
    {
        foreach (var notice in notices)
        {
            if (notice is { Kind: NoticeKind.All, ConcernsLogins: true })
            {
                WakeAll();
                _job?.Wake();
            }
            else if (notice.Has(Topics.Push))
            {
                Wake(new(notice.Id), isChanged: true);
            }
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
                var wait = user.All.Select(one => Offer(user, one, states)).DefaultIfEmpty().Min() - time.GetUtcNow();
                timer.Change(new(Math.Clamp(wait.Ticks, 0, TimeSpan.TicksPerDay)), Timeout.InfiniteTimeSpan);
                pause = states is [] ? TimeSpan.Zero : pause;
            }
            catch (Exception e)
            {
                Log(user, e);
                user.IsStale = true;
                timer.Change(OutagePause, Timeout.InfiniteTimeSpan);
            }

            await Task.Delay(pause, time);
        }

        user.Watch?.Dispose();
    }

    private void Log(Subscriber user, Exception e)
    {
        if (e is not (StoreUnavailableException or AskFailedException) && !_isStopped)
        {
            JmapLog.PushFailed(log, user.Id.Value, e);
        }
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
                user.Devices = user.All.ToDictionary(
                    static one => one.Row.Id, one => user.Devices.GetValueOrDefault(one.Row.Id) ?? new());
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

    /// <summary>Starts a message if one is due. A slow service must not delay the user's other devices.</summary>
    /// <returns>When the subscription must be checked again even without a change.</returns>
    private DateTimeOffset Offer(Subscriber user, Subscription to, TypeState[] states)
    {
        var device = user.Devices[to.Row.Id];
        if (device.IsSending || time.GetUtcNow() < device.NotBefore)
        {
            return device.IsSending || to.Row.Expires < device.NotBefore ? to.Row.Expires : device.NotBefore;
        }

        var known = TypeState.Parse(device.Pushed ?? to.Row.Pushed);
        if (states.Where(one => to.Wants(one.Type)).Except(known).ToArray() is [_, ..] changed)
        {
            device.IsSending = true;
            _ = SendAsync(user, to, changed, TypeState.Format(states));
        }

        return to.Row.Expires;
    }

    private async Task SendAsync(Subscriber user, Subscription to, TypeState[] changed, string all)
    {
        var device = user.Devices[to.Row.Id];
        try
        {
            foreach (var part in changed.Chunk(StatesPerMessage))
            {
                (var answer, device.IsSlow) = await client.PostAsync(
                    to, TypeState.ToChange(part), part.Any(static one => one.Type == "EmailDelivery"), device.IsSlow);
                if (answer.Status is StatusCodes.Status404NotFound or StatusCodes.Status410Gone)
                {
                    using var bookkeeping = new Bookkeeping();
                    await subscriptions.Store.RemoveAsync(to.Row);
                    user.IsStale = true;
                }

                if (!answer.IsSuccess)
                {
                    device.BackOff(time.GetUtcNow(), answer.RetryAfter ?? default);
                    return;
                }
            }

            (device.Pause, device.Pushed) = (Pause, all);
            await subscriptions.Store.MarkPushedAsync(to.Row, all);
        }
        catch (Exception e)
        {
            Log(user, e);
            device.BackOff(time.GetUtcNow(), OutagePause);
        }
        finally
        {
            device.IsSending = false;
            user.Wake();
        }
    }

    /// <summary>The progress of one subscription. While a message is being sent, only its task uses this.</summary>
    private sealed class Device
    {
        public bool IsSending { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

        public bool IsSlow { get; set; }

        /// <summary>The states that this node has sent last, which a row read meanwhile may lack.</summary>
        public string? Pushed { get; set; }

        public TimeSpan Pause { get; set; } = PushSender.Pause;

        public DateTimeOffset NotBefore { get; private set; }

        public void BackOff(DateTimeOffset now, TimeSpan atLeast)
        {
            Pause = new(Math.Min(Pause.Ticks * 2, PauseMax.Ticks));
            NotBefore = now.AddTicks(Math.Clamp(atLeast.Ticks, Pause.Ticks, TimeSpan.TicksPerDay));
        }
    }

    private sealed class Subscriber(AccountId id)
    {
        public AccountId Id => id;

        public Channel<bool> Wakes { get; } = Channel.CreateBounded<bool>(1);

        public bool IsStale { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); } = true;

        public List<Subscription> All { get; set; } = [];

        public Dictionary<long, Device> Devices { get; set; } = [];

        public StateWatch? Watch { get; set; }

        public void Wake() => Wakes.Writer.TryWrite(true);
    }
}
