using Akka.Actor;
using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Limits;

/// <summary>
/// Counts connections, messages and failed logins for the addresses, users, login names and listeners of one shard
/// group (invariant I6). Permits survive a restart of this actor. Rate windows are reset, because the failure may have
/// corrupted them.
/// </summary>
internal sealed class SourcesActor(SourceDependencies parts) : UntypedActor, IWithTimers
{
    /// <summary>
    /// Maximum requests of one client that may wait for other nodes' reports; further ones are refused.
    /// </summary>
    private const int WaitingMax = 1024;

    private const string SweepTimer = "sweep";
    private const int SweepsPerIdleTimeout = 8;

    /// <summary>
    /// The keys that have connection permits or rate windows. Each has one window per listener that it sends to,
    /// usually one.
    /// </summary>
    private readonly Dictionary<HomeKey, BindingCounts[]> _homes = new(parts.Comparer);

    private readonly Dictionary<HomeKey, Queue<(SourceProtocol.Command Command, IActorRef Asker)>> _waiting =
        new(parts.Comparer);

    public ITimerScheduler Timers { get; set; } = null!;

    private uint Second => (uint)(parts.Time.GetTimestamp() / parts.Time.TimestampFrequency);

    public static Props Props(SourceDependencies parts) =>
        Akka.Actor.Props.Create<SourcesActor>(parts).WithDispatcher(NodeActors.InlineDispatcher);

    protected override void PreRestart(Exception reason, object message)
    {
        Refusal.Lost(Context, message);
        base.PreRestart(reason, message);
    }

    protected override void PostRestart(Exception reason)
    {
        base.PostRestart(reason);
        if (parts.Held.Count is > 0 and var held)
        {
            LimitsLog.BeginsAnew(parts.Log, Self.Path.Parent.Name, held);
        }
    }

    protected override void PostStop()
    {
        parts.Remembered.Remove(_homes.Count);
        var metrics = NodeSetup.Of(Context.System).Metrics;
        foreach (var (command, asker) in _waiting.Values.SelectMany(static waiting => waiting))
        {
            Refusal.Lost(metrics, command, AskFailure.Stopped, asker);
        }
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case SourceProtocol.Settled settled:
                GoOn(settled.Home);
                break;
            case SourceProtocol.Command command:
                Handle(command, Sender);
                break;
            case Sweep:
                ForgetAll();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Handle(SourceProtocol.Command command, IActorRef asker)
    {
        switch (command)
        {
            case SourceProtocol.Admit admit:
                Admit(admit, asker);
                break;
            case SourceProtocol.GiveBack back:
                GiveBack(back, asker);
                break;
            case SourceProtocol.Take take:
                asker.Answer(
                    !TryRemember(take.Home) ? RateVerdict.Unreachable
                    : CountsOf(take.Home, take.Binding).TryTake(Second, take.PerMinute) ? RateVerdict.Taken
                    : RateVerdict.Exceeded);
                break;
            case SourceProtocol.OweTarpit:
                parts.Debts.Owe(command.Home);
                break;
            case SourceProtocol.JudgeLogon judge:
                asker.Answer(parts.Failures.Judge(judge.Home, judge.From));
                break;
            case SourceProtocol.LogonFailed failed:
                parts.Failures.Fail(failed.Home, failed.From);
                break;
            case SourceProtocol.LogonSucceeded succeeded:
                parts.Failures.Succeed(succeeded.Home, succeeded.From);
                break;
        }
    }

    private void Admit(SourceProtocol.Admit admit, IActorRef asker)
    {
        var home = admit.Home;
        var standing = parts.Known?.StandingOf(home) ?? ShardOwnership.Complete;
        switch (standing)
        {
            case ShardOwnership.NotHere:
                asker.Refuse(AskFailure.NotHere);
                return;
            case ShardOwnership.Gathering:
                PutAside(admit, asker);
                return;
        }

        var verdict = !TryRemember(home) ? Admission.Unreachable
            : admit.Permit.Holder == default ? Hold(admit, standing)
            : parts.Known!.Grant(
                home, admit.Binding, admit.Permit, admit.Limit, parts.Held.CountOf(home, admit.Binding),
                standing == ShardOwnership.Partial);
        if (verdict == Admission.Admitted && parts.Known?.IsHere(home) == false)
        {
            // The shard has just moved, and this connection permit may have missed the report to its new owner.
            GiveBack(home, admit.Permit, keepsUnasked: true);
            asker.Refuse(AskFailure.NotHere);
            return;
        }

        if (verdict != Admission.Admitted)
        {
            ForgetIfEmpty(home);
        }

        asker.Answer(verdict == Admission.Admitted && parts.Debts.Pay(home) ? Admission.AdmittedOwing : verdict);
    }

    private Admission Hold(SourceProtocol.Admit admit, ShardOwnership standing)
    {
        var connection = admit.Permit.Connection;
        var others = parts.Known?.CountOf(admit.Home, admit.Binding) ?? 0;
        if (!parts.Held.TryHold(admit.Home, admit.Binding, connection, admit.Limit, others, out var isNew))
        {
            return Admission.TooMany;
        }

        if (isNew && standing == ShardOwnership.Partial)
        {
            parts.Held.Remove(admit.Home, connection);
            return Admission.Unreachable;
        }

        return Admission.Admitted;
    }

    private void GiveBack(SourceProtocol.GiveBack back, IActorRef asker)
    {
        GiveBack(back.Home, back.Permit, back.IsOfAsk);
        if (_waiting.ContainsKey(back.Home))
        {
            // A waiting request may be for this same connection permit, so repeat the release after it.
            PutAside(back, asker);
        }
    }

    private void GiveBack(HomeKey home, Permit permit, bool keepsUnasked)
    {
        var isFreed = permit.Holder == default
            ? parts.Held.Remove(home, permit.Connection, keepsUnasked)
            : parts.Known?.Remove(home, permit) == true;
        ForgetIfEmpty(home);
        if (isFreed)
        {
            parts.Freed(home);
        }
    }

    private void PutAside(SourceProtocol.Command command, IActorRef asker)
    {
        if (!_waiting.TryGetValue(command.Home, out var waiting))
        {
            _waiting.Add(command.Home, waiting = new());
        }

        if (waiting.Count < WaitingMax)
        {
            waiting.Enqueue((command, asker));
        }
        else
        {
            Refusal.Lost(NodeSetup.Of(Context.System).Metrics, command, AskFailure.MailboxFull, asker);
        }
    }

    /// <summary>Answers waiting requests in their order. Those that cannot be answered yet wait again.</summary>
    private void GoOn(HomeKey home)
    {
        if (!_waiting.Remove(home, out var waiting))
        {
            return;
        }

        try
        {
            while (waiting.TryPeek(out var next))
            {
                Handle(next.Command, next.Asker);
                waiting.Dequeue();
            }
        }
        finally
        {
            // Requests remain only if one threw an exception. Fail them, so that no requester keeps waiting.
            var metrics = NodeSetup.Of(Context.System).Metrics;
            while (waiting.TryDequeue(out var lost))
            {
                Refusal.Lost(metrics, lost.Command, AskFailure.Failed, lost.Asker);
            }
        }
    }

    /// <summary>Starts tracking a key if it is new. Returns false if the node's table is full.</summary>
    private bool TryRemember(HomeKey home)
    {
        if (_homes.ContainsKey(home))
        {
            return true;
        }

        if (!parts.Remembered.TryAdd())
        {
            return false;
        }

        _homes.Add(home, []);
        if (_homes.Count == 1)
        {
            Timers.StartPeriodicTimer(
                SweepTimer, Sweep.Instance, parts.Options.IdleTimeout / SweepsPerIdleTimeout);
        }

        return true;
    }

    private BindingCounts CountsOf(HomeKey home, string binding)
    {
        var known = _homes[home];
        foreach (var counts in known)
        {
            if (counts.Binding == binding)
            {
                return counts;
            }
        }

        var added = new BindingCounts(binding);
        _homes[home] = [.. known, added];
        return added;
    }

    /// <summary>Sweeps out keys whose windows have expired; no message signals that.</summary>
    private void ForgetAll()
    {
        var second = Second;
        foreach (var (home, windows) in _homes)
        {
            if (IsEmpty(home, windows, second))
            {
                // Removing entries is allowed while a dictionary is enumerated.
                Forget(home);
            }
        }
    }

    private void ForgetIfEmpty(HomeKey home)
    {
        if (_homes.TryGetValue(home, out var windows) && IsEmpty(home, windows, Second))
        {
            Forget(home);
        }
    }

    private void Forget(HomeKey home)
    {
        _homes.Remove(home);
        parts.Remembered.Remove(1);
        if (_homes.Count == 0)
        {
            Timers.Cancel(SweepTimer);
        }
    }

    private bool IsEmpty(HomeKey home, BindingCounts[] windows, uint second)
    {
        foreach (var counts in windows)
        {
            if (counts.HasMessagesAt(second))
            {
                return false;
            }
        }

        return !home.HoldsPermits || (parts.Held.CountOf(home) == 0 && parts.Known?.CountOf(home) is null or 0);
    }

    private sealed record Sweep
    {
        public static readonly Sweep Instance = new();
    }
}
