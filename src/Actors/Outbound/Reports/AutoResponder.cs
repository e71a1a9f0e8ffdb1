using Akka.Actor;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Sends out-of-office replies. It caches which mailboxes have one.</summary>
public sealed class AutoResponder
{
    private static readonly TimeSpan CacheLifetime = TimeSpan.FromMinutes(1);

    private readonly IActorRef _actor;
    private readonly OwnerCache _owners;
    private readonly ILogger _log;

    public AutoResponder(
        ActorSystem system, IAutoReplyStore store, SenderReports reports, Spool spool, ILoggerFactory log)
    {
        var time = NodeSetup.Of(system).Time;
        _log = log.CreateLogger("MailCluster.Outbound");
        _owners = new(
            async () => !(await store.ListMailboxesAsync(DateTimeOffset.MinValue, 1, CancellationToken.None)).IsEmpty,
            mailboxes => store.FilterMailboxesAsync(mailboxes, time.GetUtcNow()), CacheLifetime, time);
        var dependencies = new AutoReplyDependencies(store, reports, spool, time, _log);
        _actor = system.ActorOf(Props.Create<AutoReplyActor>(dependencies), "auto-replies");
    }

    internal OwnerCache Owners => _owners;

    /// <summary>
    /// Clears the cache after a user has changed a reply on this node. Other nodes see the change within a minute.
    /// </summary>
    public void Changed() => _owners.Clear();

    /// <summary>Queues the out-of-office replies for an accepted message.</summary>
    internal async ValueTask AcceptedAsync(AcceptedMessage message)
    {
        // Junk gets no reply, because its sender is usually forged.
        if (!_owners.MayBeUsed || message.Envelope.From.IsNull || message.Traits.HasFlag(MessageTraits.Junk)
            || !message.Origin.MayBeAnswered)
        {
            return;
        }

        HashSet<long> owners;
        try
        {
            owners = await _owners.FilterAsync(message.Mailboxes().Select(static mailbox => mailbox.Value));
        }
        catch (StoreUnavailableException failure)
        {
            OutboundLog.AutoReplyFailed(_log, failure);
            return;
        }

        foreach (var recipient in message.Envelope.Recipients)
        {
            foreach (var mailbox in recipient.Mailboxes)
            {
                if (owners.Contains(mailbox.Value))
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

internal sealed record AutoReplyDependencies(
    IAutoReplyStore Store, SenderReports Reports, Spool Spool, TimeProvider Time, ILogger Log);

/// <summary>
/// Sends out-of-office replies one at a time. If its queue is full, a message gets no reply, but the sender's next
/// message may get one.
/// </summary>
internal sealed class AutoReplyActor : UntypedActor
{
    private const int WaitingMax = 1000;

    /// <summary>
    /// The minimum time between replies to one sender. It is the default of Sieve's vacation (RFC 5230 §4.1).
    /// </summary>
    private static readonly TimeSpan Interval = TimeSpan.FromDays(7);

    private readonly AutoReplyDependencies _dependencies;
    private readonly Queue<Arrived> _waiting = new();
    private bool _isAnswering;

    public AutoReplyActor(AutoReplyDependencies dependencies) => _dependencies = dependencies;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Arrived arrived when _waiting.Count < WaitingMax:
                _waiting.Enqueue(arrived);
                break;
            case Answered:
                _isAnswering = false;
                break;
            case Arrived:
                break;
            default:
                Unhandled(message);
                return;
        }

        AnswerNext();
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
            OutboundLog.AutoReplyFailed(_dependencies.Log, failure);
            return Answered.Instance;
        });
    }

    private async Task<Answered> AnswerAsync(Arrived arrived)
    {
        var now = _dependencies.Time.GetUtcNow();
        if (await _dependencies.Store.FindAsync(arrived.Mailbox, CancellationToken.None) is { } reply
            && AutomaticReply.IsInForce(reply, now)
            && AutomaticReply.HindranceOf(arrived.Header, arrived.Sender, [arrived.Address]) == ReplyHindrance.None
            && await _dependencies.Store.TryTakeTurnAsync(
                arrived.Mailbox, arrived.Sender.ToLowerInvariant(), now - Interval, now, CancellationToken.None))
        {
            var mail = await _dependencies.Reports.AnswerAsync(
                reply, arrived.Mailbox, arrived.Header, arrived.Sender, arrived.Address, now);
            await _dependencies.Spool.AcceptAsync(mail);
        }

        return Answered.Instance;
    }

    /// <param name="Address">The address that the message was sent to.</param>
    /// <param name="Header">The beginning of the message.</param>
    public sealed record Arrived(MailboxId Mailbox, string Sender, string Address, byte[] Header);

    private sealed record Answered
    {
        public static readonly Answered Instance = new();
    }
}
