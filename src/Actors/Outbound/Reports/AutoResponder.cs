using Akka.Actor;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>Sends out-of-office replies.</summary>
public sealed class AutoResponder
{
    private static readonly TimeSpan OwnLifetime = TimeSpan.FromMinutes(1);

    private readonly IActorRef _actor;
    private readonly MailProfiles _profiles;
    private readonly bool _hasOwnCache;
    private readonly TimeProvider _time;
    private readonly ILogger _log;

    public AutoResponder(
        ActorSystem system, IAutoReplyStore store, SenderReports reports, Spool spool, ILoggerFactory log)
        : this(system, store, OwnProfiles(store, NodeSetup.Of(system).Time), reports, spool, log) =>
        _hasOwnCache = true;

    internal AutoResponder(
        ActorSystem system, IAutoReplyStore store, MailProfiles profiles, SenderReports reports, Spool spool,
        ILoggerFactory log)
    {
        _profiles = profiles;
        _time = NodeSetup.Of(system).Time;
        _log = log.CreateLogger("MailCluster.Outbound");
        var dependencies = new AutoReplyDependencies(store, reports, spool, _time, _log);
        _actor = system.ActorOf(Props.Create<AutoReplyActor>(dependencies), "auto-replies");
    }

    /// <summary>
    /// Makes a changed reply apply at once instead of within a minute. The responder of a node needs no such call.
    /// </summary>
    public void Changed()
    {
        if (_hasOwnCache)
        {
            _profiles.Cache.Clear();
        }
    }

    /// <summary>Queues the out-of-office replies for an accepted message.</summary>
    internal async ValueTask AcceptedAsync(AcceptedMessage message)
    {
        // Junk gets no reply, because its sender is usually forged.
        if (message.Envelope.From.IsNull || message.Traits.HasFlag(MessageTraits.Junk) || !message.Origin.MayBeAnswered)
        {
            return;
        }

        var now = _time.GetUtcNow().ToUnixTimeMilliseconds();
        HashSet<MailboxId> owners;
        try
        {
            owners = await _profiles.FilterAsync(message.Mailboxes(), profile => profile?.ReplyEnds > now);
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
                if (owners.Contains(mailbox))
                {
                    // Copy the head, because the session reuses its buffer after the 250.
                    _actor.Tell(new AutoReplyActor.Arrived(
                        mailbox, TraceHeaders.AddressOf(message.Envelope.From), TraceHeaders.AddressOf(recipient.Path),
                        message.Head.ToArray()));
                }
            }
        }
    }

    private static MailProfiles OwnProfiles(IAutoReplyStore store, TimeProvider time) =>
        new(new(ProfileCache.DefaultBytes / 16, OwnLifetime, time), new RepliesOnly(store));

    /// <summary>Gives the profiles outside a node, where nothing but the replies is known.</summary>
    private sealed class RepliesOnly(IAutoReplyStore store) : IProfileStore
    {
        private static readonly AccountTerms NoTerms =
            new(default, new("", MailboxLimits.Inherited, MailboxLimits.Inherited, MailboxLimits.Inherited, null));

        public async ValueTask<AccountProfile?> FindProfileAsync(MailboxId mailbox, CancellationToken cancellationToken)
        {
            if (await store.FindAsync(mailbox, cancellationToken) is not { } reply)
            {
                return null;
            }

            return new("", NoTerms) { ReplyEnds = reply.Until?.ToUnixTimeMilliseconds() ?? long.MaxValue };
        }

        public ValueTask<TenantProfile> ReadProfileAsync(TenantId tenant, CancellationToken cancellationToken) =>
            new(new TenantProfile());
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
