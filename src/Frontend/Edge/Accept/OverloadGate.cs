using System.Net.Sockets;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Limits;

namespace MailCluster.Frontend.Edge.Accept;

/// <summary>Why a new connection is shed.</summary>
internal enum ShedReason
{
    None,

    /// <summary>Connections wait too long to be served, because the CPU is overloaded.</summary>
    Turn,

    /// <summary>Messages wait too long to be committed, because the store is slow.</summary>
    Commit,
}

/// <summary>
/// Overload control. While open sessions are delayed, new connections are queued, users before gateway clients
/// ("strangers"). If the wait grows too long, new connections are rejected before any work is spent on them: gateway
/// clients first, and users only if that is not enough. Open sessions continue. The gate measures waiting time rather
/// than load, so the same thresholds suit any machine.
/// </summary>
internal sealed class OverloadGate : IThreadPoolWorkItem, IDisposable
{
    /// <summary>The rejection threshold for users is this many times the threshold for gateway clients.</summary>
    private const int UsersTimeout = 4;

    /// <summary>
    /// New connections are queued once the scheduling delay exceeds <see cref="BackPressureOptions.MaxTurnDelay"/>
    /// divided by this. With that much work pending, queuing them leaves no CPU idle.
    /// </summary>
    private const int LateShare = 5;

    /// <summary>
    /// How many queued connections are admitted each time that a probe returns. A session takes about ten scheduling
    /// rounds, so about eighty sessions run at once.
    /// </summary>
    private const int AdmitAtOnce = 8;

    /// <summary>
    /// A probe (see <see cref="EngineProbe"/>) that is not back after this time counts as lost, so that measuring goes
    /// on.
    /// </summary>
    private static readonly TimeSpan ProbeLostAfter = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly EdgeMetrics _metrics;
    private readonly long _origin;
    private readonly EngineProbe? _probe;
    private readonly Action<IThreadPoolWorkItem>? _send;
    private readonly QueueLimits? _gatewayTurns;
    private readonly QueueLimits? _turnsOfUsers;
    private readonly QueueLimits? _commits;
    private readonly AcceptQueue _waiting;
    private readonly ITimer? _lost;
    private QueueLevel _gatewayClients;
    private QueueLevel _users;
    private QueueLevel _committing;
    private long _gatewayUntil;
    private long _usersUntil;
    private long _committingUntil;
    private long _quietUntil;
    private long _probeSince;
    private long _probeSent;
    private long _lastTurn;
    private int _probes;

    /// <param name="send">
    /// Schedules an item to run after all currently pending work. If null, a loopback probe is used.
    /// </param>
    public OverloadGate(
        BackPressureOptions options, EdgeMetrics metrics, TimeProvider time, ILogger<OverloadGate> log,
        Action<IThreadPoolWorkItem>? send = null)
    {
        _waiting = new AcceptQueue(metrics);
        _time = time;
        _log = log;
        _metrics = metrics;
        _origin = time.GetTimestamp();
        if (options.MaxTurnDelay is { TotalMilliseconds: > 0 and var turn })
        {
            // A garbage collection or a burst causes delays of less than 200 ms, and must not trigger shedding.
            _gatewayTurns = new((long)turn, Interval: 200, Samples: 2, Memory: 1_000);
            _turnsOfUsers = _gatewayTurns with { Target = UsersTimeout * (long)turn };
            _probe = send is null ? new EngineProbe(this) : null;
            _send = send ?? (_ => _probe!.Send());
            _lost = time.CreateTimer(
                static state => ((OverloadGate)state!).GiveUpLost(), this, ProbeLostAfter, ProbeLostAfter);
        }

        if (options.MaxCommitDelay is { TotalMilliseconds: > 0 and var commit })
        {
            // Require several slow samples: one slow or unavailable mailbox does not delay other messages.
            _commits = new((long)commit, Interval: 1_000, Samples: 8, Memory: 2_000);
        }
    }

    /// <summary>Describes which clients are being rejected and why, for /health/ready. Null if none are.</summary>
    public string? Reason => (Judge(isGateway: true), Judge(isGateway: false)) switch
    {
        (_, not ShedReason.None) => $"new connections are rejected: {Cause(ShedReason.Turn)}",
        (not ShedReason.None and var why, _) => $"new connections to gateway listeners are rejected: {Cause(why)}",
        _ => null,
    };

    /// <summary>The number of queued connections.</summary>
    public int Waiting
    {
        get
        {
            lock (_gate)
            {
                return _waiting.Count;
            }
        }
    }

    private long Now => (long)_time.GetElapsedTime(_origin).TotalMilliseconds;

    /// <summary>Decides whether to shed a connection that was just accepted. It is cheap and takes no lock.</summary>
    public ShedReason Judge(bool isGateway)
    {
        var now = Now;
        if (now < Volatile.Read(ref isGateway ? ref _gatewayUntil : ref _usersUntil))
        {
            return ShedReason.Turn;
        }

        return isGateway && now < Volatile.Read(ref _committingUntil) ? ShedReason.Commit : ShedReason.None;
    }

    /// <summary>
    /// Records a new connection's backlog wait and sends a probe. The probe waits for the socket threads and the pool
    /// as the connection would, so the delay is measured even when the connection is rejected.
    /// </summary>
    public void NoteAccept(TimeSpan waited)
    {
        if (_send is null || Probe((long)waited.TotalMilliseconds))
        {
            return;
        }

        var late = Now - Volatile.Read(ref _probeSince);
        if (late > _gatewayTurns?.Target)
        {
            NoteTurn(TimeSpan.FromMilliseconds(late));
        }
    }

    /// <summary>Admits a connection at once, or queues it if the node is busy.</summary>
    public void Enter(MailAccept listener, Socket client)
    {
        bool waits;
        lock (_gate)
        {
            waits = _send is not null && (_waiting.Count > 0 || IsLate());
            if (waits)
            {
                _waiting.Add(listener, client, Now);
            }
        }

        if (waits)
        {
            Probe(waited: 0);
        }
        else
        {
            listener.Admit(client);
        }
    }

    /// <summary>Admits the queued connections of a listener that has stopped accepting.</summary>
    public void Leave(MailAccept listener)
    {
        List<AcceptQueue.Waiting> all;
        lock (_gate)
        {
            all = _waiting.TakeAll(listener);
        }

        foreach (var one in all)
        {
            one.Admit();
        }
    }

    public void Dispose()
    {
        _lost?.Dispose();
        _probe?.Dispose();
    }

    void IThreadPoolWorkItem.Execute()
    {
        var now = Now;
        var waited = now - Volatile.Read(ref _probeSince);
        Volatile.Write(ref _lastTurn, now - Volatile.Read(ref _probeSent));
        Volatile.Write(ref _probes, 0);
        NoteTurn(TimeSpan.FromMilliseconds(waited));
        for (var count = 0; count < AdmitAtOnce && TakeNext() is { } next; count++)
        {
            next.Admit();
        }

        if (Waiting > 0)
        {
            Probe(waited: 0);
        }
    }

    /// <summary>
    /// Records the delay from a TCP handshake to first service. The current queue wait is added to it.
    /// </summary>
    public void NoteTurn(TimeSpan waited)
    {
        if (_gatewayTurns is null || _turnsOfUsers is null)
        {
            return;
        }

        var milliseconds = (long)waited.TotalMilliseconds;
        var now = Now;
        long longest;
        lock (_gate)
        {
            var users = _waiting.Age(isGateway: false, now);
            longest = Math.Max(users, _waiting.Age(isGateway: true, now));
            _gatewayClients = _gatewayClients.Next(milliseconds + longest, now, _gatewayTurns);
            _users = _users.Next(milliseconds + users, now, _turnsOfUsers);
            Volatile.Write(ref _gatewayUntil, _gatewayClients.StandsUntil);
            Volatile.Write(ref _usersUntil, _users.StandsUntil);
        }

        _metrics.Waited(waited + TimeSpan.FromMilliseconds(longest));
    }

    /// <summary>Records how long a fully received message waited for its commit.</summary>
    public void NoteCommit(TimeSpan waited)
    {
        if (_commits is null)
        {
            return;
        }

        var now = Now;
        lock (_gate)
        {
            _committing = _committing.Next((long)waited.TotalMilliseconds, now, _commits);
            Volatile.Write(ref _committingUntil, _committing.StandsUntil);
        }
    }

    public void Shed(BindingEdge binding, ShedReason why)
    {
        _metrics.Shed(binding.Protocol, binding.IsGateway, why);
        var now = Now;
        var quietUntil = Volatile.Read(ref _quietUntil);
        if (now >= quietUntil && Interlocked.CompareExchange(
            ref _quietUntil, now + (long)LogInterval.TotalMilliseconds, quietUntil) == quietUntil)
        {
            EdgeLog.Shedding(
                _log, binding.Name, Cause(why),
                why == ShedReason.Turn ? "BackPressure:MaxTurnDelay" : "BackPressure:MaxCommitDelay");
        }
    }

    private AcceptQueue.Waiting? TakeNext()
    {
        lock (_gate)
        {
            return _waiting.TakeNext();
        }
    }

    /// <summary>Sends a probe. Returns false if one is already in flight.</summary>
    private bool Probe(long waited)
    {
        if (Interlocked.CompareExchange(ref _probes, 1, 0) != 0)
        {
            return false;
        }

        var now = Now;
        Volatile.Write(ref _probeSince, now - waited);
        Volatile.Write(ref _probeSent, now);
        _send!(this);
        return true;
    }

    private void GiveUpLost()
    {
        if (Volatile.Read(ref _probes) != 0
            && Now - Volatile.Read(ref _probeSent) > (long)ProbeLostAfter.TotalMilliseconds)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private bool IsLate()
    {
        var late = _gatewayTurns!.Target / LateShare;
        return Volatile.Read(ref _lastTurn) > late
            || (Volatile.Read(ref _probes) != 0 && Now - Volatile.Read(ref _probeSent) > late);
    }

    private static string Cause(ShedReason why) => why == ShedReason.Turn
        ? "connections wait too long to be served" : "messages wait too long to be committed";
}
