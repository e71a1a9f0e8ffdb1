using System.Collections.Frozen;
using Akka.Actor;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>
/// Sends out-of-office replies. The set of mailboxes that have a reply is kept in memory, so mail for all others costs
/// only a set lookup.
/// </summary>
public sealed class AutoResponder
{
    private readonly IActorRef _actor;
    private readonly UnavailableMailboxes _away = new();

    public AutoResponder(
        ActorSystem system, IAutoReplyStore store, SenderReports reports, Spool spool, ILoggerFactory log)
    {
        var parts = new AutoReplyDependencies(
            store, reports, spool, _away, NodeSetup.Of(system).Time, log.CreateLogger("MailCluster.Outbound"));
        _actor = system.ActorOf(Props.Create<AutoReplyActor>(parts), "auto-replies");
    }

    /// <summary>
    /// Reloads the set after a user has changed a reply on this node. Other nodes see the change within a minute.
    /// </summary>
    public void Changed() => _actor.Tell(AutoReplyActor.Load.Instance);

    /// <summary>Queues the out-of-office replies for an accepted message. It never blocks.</summary>
    internal void Accepted(AcceptedMessage message)
    {
        // Junk gets no reply, because its sender is usually forged.
        if (_away.Numbers.Count == 0 || message.Envelope.From.IsNull || message.Traits.HasFlag(MessageTraits.Junk)
            || !message.Origin.MayBeAnswered)
        {
            return;
        }

        foreach (var recipient in message.Envelope.Recipients)
        {
            foreach (var mailbox in recipient.Mailboxes)
            {
                if (_away.Numbers.Contains(mailbox.Value))
                {
                    // Copy the head, because the session reuses its buffer after the 250.
                    _actor.Tell(new AutoReplyActor.Arrived(
                        mailbox, TraceHeaders.AddressOf(message.Envelope.From), TraceHeaders.AddressOf(recipient.Path),
                        message.Head.ToArray()));
                }
            }
        }
    }
}

/// <summary>The set of mailboxes that have an out-of-office reply. Each reload replaces the whole set.</summary>
internal sealed class UnavailableMailboxes
{
    public FrozenSet<long> Numbers { get; set => Volatile.Write(ref field, value); } = FrozenSet<long>.Empty;
}

internal sealed record AutoReplyDependencies(
    IAutoReplyStore Store, SenderReports Reports, Spool Spool, UnavailableMailboxes Away, TimeProvider Time,
    ILogger Log);

/// <summary>
/// Sends out-of-office replies one at a time. If its queue is full, a message gets no reply, but the sender's next
/// message may get one.
/// </summary>
internal sealed class AutoReplyActor : UntypedActor, IWithTimers
{
    private const int MailboxesMax = 100_000;
    private const int WaitingMax = 1000;

    /// <summary>
    /// The minimum time between replies to one sender. It is the default of Sieve's vacation (RFC 5230 §4.1).
    /// </summary>
    private static readonly TimeSpan Interval = TimeSpan.FromDays(7);

    private static readonly TimeSpan LoadInterval = TimeSpan.FromMinutes(1);

    private readonly AutoReplyDependencies _parts;
    private readonly Queue<Arrived> _waiting = new();
    private bool _isAnswering;

    public AutoReplyActor(AutoReplyDependencies parts) => _parts = parts;

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Self.Tell(Load.Instance);
        Timers.StartPeriodicTimer("load", Load.Instance, LoadInterval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Load:
                LoadAsync().PipeTo(Self, useConfigureAwait: true, failure: failure =>
                {
                    OutboundLog.NotRead(_parts.Log, failure);
                    return Done.Instance;
                });
                break;
            case Arrived arrived when _waiting.Count < WaitingMax:
                _waiting.Enqueue(arrived);
                break;
            case Answered:
                _isAnswering = false;
                break;
            case Arrived or Done:
                break;
            default:
                Unhandled(message);
                return;
        }

        AnswerNext();
    }

    private async Task<Done> LoadAsync()
    {
        var found = await _parts.Store.ListMailboxesAsync(
            _parts.Time.GetUtcNow(), MailboxesMax, CancellationToken.None);
        _parts.Away.Numbers = found.Select(static mailbox => mailbox.Value).ToFrozenSet();
        return Done.Instance;
    }

    private void AnswerNext()
    {
        if (_isAnswering || !_waiting.TryDequeue(out var next))
        {
            return;
        }

        _isAnswering = true;
        AnswerAsync(next).PipeTo(Self, useConfigureAwait: true, failure: failure =>
        {
            OutboundLog.AutoReplyFailed(_parts.Log, failure);
            return Answered.Instance;
        });
    }

    private async Task<Answered> AnswerAsync(Arrived arrived)
    {
        var now = _parts.Time.GetUtcNow();
        if (await _parts.Store.FindAsync(arrived.Mailbox, CancellationToken.None) is { } reply
            && AutomaticReply.IsInForce(reply, now)
            && AutomaticReply.HindranceOf(arrived.Header, arrived.Sender, [arrived.Address]) == ReplyHindrance.None
            && await _parts.Store.TryTakeTurnAsync(
                arrived.Mailbox, arrived.Sender.ToLowerInvariant(), now - Interval, now, CancellationToken.None))
        {
            var mail = await _parts.Reports.AnswerAsync(
                reply, arrived.Mailbox, arrived.Header, arrived.Sender, arrived.Address, now);
            await _parts.Spool.AcceptAsync(mail);
        }

        return Answered.Instance;
    }

    public sealed record Load
    {
        public static readonly Load Instance = new();
    }

    /// <param name="Address">The address that the message was sent to.</param>
    /// <param name="Header">The beginning of the message.</param>
    public sealed record Arrived(MailboxId Mailbox, string Sender, string Address, byte[] Header);

    private sealed record Answered
    {
        public static readonly Answered Instance = new();
    }

    private sealed record Done
    {
        public static readonly Done Instance = new();
    }
}
