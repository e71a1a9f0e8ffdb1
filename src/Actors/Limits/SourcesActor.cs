using Akka.Actor;
using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The table of sources, users, names and bindings of one shard: the one place where their permits, messages and failed
/// logins are counted (I6). What is held outlives it; after a failed turn windows begin anew, as it may have left them
/// wrong.
/// </summary>
internal sealed class SourcesActor(SourceParts parts) : UntypedActor, IWithTimers
{
    /// <summary>Requests of one source that may wait for the reports of other nodes; more are refused.</summary>
    private const int WaitingMax = 1024;

    private const string SweepTimer = "sweep";
    private const int SweepsPerIdleTimeout = 8;

    /// <summary>
    /// Sources with permits or rate windows. Each has a window per binding that it sends by: mostly one.
    /// </summary>
    private readonly Dictionary<HomeKey, BindingCounts[]> _homes = new(parts.Comparer);

    private readonly Dictionary<HomeKey, Queue<(SourceProtocol.Command Command, IActorRef Asker)>> _waiting =
        new(parts.Comparer);

    public ITimerScheduler Timers { get; set; } = null!;

    private uint Second => (uint)(parts.Time.GetTimestamp() / parts.Time.TimestampFrequency);

    public static Props Props(SourceParts parts) =>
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
        var standing = parts.Known?.StandingOf(home) ?? ShardStanding.Complete;
        switch (standing)
        {
            case ShardStanding.NotHere:
                asker.Refuse(AskFailure.NotHere);
                return;
            case ShardStanding.Gathering:
                PutAside(admit, asker);
                return;
        }

        var verdict = !TryRemember(home) ? Admission.Unreachable
            : admit.Permit.Holder == default ? Hold(admit, standing)
            : parts.Known!.Grant(
                home, admit.Binding, admit.Permit, admit.Limit, parts.Held.CountOf(home, admit.Binding),
                standing == ShardStanding.Partial);
        if (verdict == Admission.Admitted && parts.Known?.IsHere(home) == false)
        {
            // Perhaps the new home has asked for what there is before this was held: it knows nothing of it.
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

    private Admission Hold(SourceProtocol.Admit admit, ShardStanding standing)
    {
        var connection = admit.Permit.Connection;
        var others = parts.Known?.CountOf(admit.Home, admit.Binding) ?? 0;
        if (!parts.Held.TryHold(admit.Home, admit.Binding, connection, admit.Limit, others, out var isNew))
        {
            return Admission.TooMany;
        }

        if (isNew && standing == ShardStanding.Partial)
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
            // What is put aside may ask for just this permit; then it is given back again.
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
            // Only after a failure, which is this turn's and not that of what it was about.
            var metrics = NodeSetup.Of(Context.System).Metrics;
            while (waiting.TryDequeue(out var lost))
            {
                Refusal.Lost(metrics, lost.Command, AskFailure.Failed, lost.Asker);
            }
        }
    }

    /// <summary>Its place stays while there is something to remember. False: there is none.</summary>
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

    /// <summary>Windows end with time, not with a message.</summary>
    private void ForgetAll()
    {
        var second = Second;
        foreach (var (home, windows) in _homes)
        {
            if (IsEmpty(home, windows, second))
            {
                // Allowed while a dictionary is enumerated.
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
