using Akka.Actor;
using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Collections;

/// <summary>Both are resolved on first use, so a node without calendars loads neither.</summary>
internal sealed record CollectionDependencies(Func<ICollectionStore> Store, Func<ICollectionMailer> Mailer);

/// <summary>
/// The part of a mailbox's actor that changes its collections, one change at a time. It keeps no copy of them: it reads
/// what a change needs, decides, and commits on condition that the mailbox's change counter has not moved. Mail does
/// not wait for it.
/// </summary>
internal sealed partial class CollectionWriter(MailboxId mailbox, MailboxDependencies dependencies, IActorRef self)
{
    private const int WaitingMax = 256;
    private const long WaitingOctetsMax = 128 * 1024 * 1024;

    /// <summary>A decision is out of date only if an earlier actor's write was still being committed.</summary>
    private const int AttemptsMax = 4;

    private readonly Queue<(EntityEnvelope Envelope, CollectionChange Change, long Since)> _waiting = new();
    private long _waitingOctets;

    public bool IsBusy { get; private set; }

    /// <summary>Handles a <see cref="CollectionChange"/>, or a part of one from another node.</summary>
    public void Receive(EntityEnvelope envelope)
    {
        if (dependencies.Owners.Find(ShardId.Of(mailbox)).Kind != HomeKind.Here)
        {
            envelope.ReplyTo.Refuse(AskFailure.NotHere);
        }
        else if (envelope.Message is not CollectionPart { Part: var part })
        {
            Enqueue(envelope, (CollectionChange)envelope.Message);
        }
        else if (!dependencies.ChangeParts.TryTake(envelope.From, part, out var whole))
        {
            envelope.ReplyTo.Answer(new CollectionResult(CollectionOutcome.Unavailable));
        }
        else if (part.IsMore)
        {
            envelope.ReplyTo.Answer(new CollectionResult(CollectionOutcome.Done));
        }
        else if (CollectionWire.Read(CollectionRequest.Parser.ParseFrom(whole.Span)) is { } change)
        {
            Enqueue(envelope with { Message = change }, change);
        }
        else
        {
            envelope.ReplyTo.Refuse(AskFailure.Failed);
        }
    }

    /// <summary>Starts the next change that its requester is still waiting for.</summary>
    public void Next()
    {
        IsBusy = false;
        while (!IsBusy && _waiting.TryDequeue(out var next))
        {
            _waitingOctets -= next.Change.Octets;
            if (!next.Envelope.IsExpired(dependencies.Time)
                && dependencies.Time.GetElapsedTime(next.Since) < dependencies.Options.DeleteDeadline)
            {
                IsBusy = true;
                _ = AnswerAsync(next.Change, next.Envelope.Key, next.Envelope.ReplyTo);
            }
        }
    }

    /// <summary>Refuses the changes that have not started, because the actor is stopping or restarting.</summary>
    public void Stop()
    {
        while (_waiting.TryDequeue(out var next))
        {
            next.Envelope.Refuse(AskFailure.Stopped, ActorRefs.Nobody);
        }
    }

    [LoggerMessage(4700, LogLevel.Error, "A change to the calendars or contacts of mailbox {Mailbox} failed.")]
    private static partial void LogFailed(ILogger log, long mailbox, Exception failure);

    private void Enqueue(EntityEnvelope envelope, CollectionChange change)
    {
        if (dependencies.Collections is null || _waiting.Count >= WaitingMax || _waitingOctets > WaitingOctetsMax)
        {
            envelope.ReplyTo.Refuse(AskFailure.MailboxFull);
            return;
        }

        _waiting.Enqueue((envelope, change, dependencies.Time.GetTimestamp()));
        _waitingOctets += change.Octets;
        if (!IsBusy)
        {
            Next();
        }
    }

    // This runs outside the actor after its first await, so it must not touch the queue.
    private async Task AnswerAsync(CollectionChange change, WriteKey? key, IActorRef asker)
    {
        try
        {
            asker.Answer(await ApplyAsync(change, key));
        }
        catch (AskFailedException failure)
        {
            asker.Refuse(failure.Why);
        }
        catch (Exception failure) when (failure is StoreUnavailableException or TimeoutException)
        {
            asker.Refuse(AskFailure.Failed);
        }
        catch (Exception failure)
        {
            LogFailed(dependencies.Log, mailbox.Value, failure);
            asker.Refuse(AskFailure.Failed);
        }

        self.Answer(new CollectionProtocol.Ended(this));
    }

    private async Task<CollectionResult> ApplyAsync(CollectionChange change, WriteKey? key)
    {
        long? refusedAt = null;
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            var snapshot = await dependencies.Collections!.Store()
                .ReadForAsync(mailbox, change.Writes, CancellationToken.None);
            var plan = new CollectionPlan(snapshot, dependencies.Time.GetUtcNow());
            var result = plan.Apply(change.Writes);
            if (!result.IsDone)
            {
                return result;
            }

            if (!change.IgnoresQuota && plan.Growth > 0 && dependencies.Notices is { Quotas: var quotas }
                && !await quotas.HasRoomAsync(mailbox, plan.Growth, CancellationToken.None))
            {
                return new(CollectionOutcome.OverQuota);
            }

            // If the counter has not moved, the store has refused the mail for the sending limit.
            var mail = change.Mail.IsEmpty
                ? null
                : await dependencies.Collections.Mailer()
                    .PrepareAsync(mailbox, change.Mail, refusedAt == snapshot.Counter);
            var write = plan.ToOperation();
            StoreOperation[] receipt =
                key is null ? [] : [new StoreOperation.RecordReceipt(key, CollectionWire.Write(result).ToByteArray())];
            var commit = new CollectionProtocol.Commit([write, .. receipt, .. mail?.Operations ?? []], write.Octets);
            self.Answer(commit);
            if (await commit.Placed.WaitAsync(dependencies.Options.DeleteDeadline, dependencies.Time) is not { } unit)
            {
                return new(CollectionOutcome.NoCollection);
            }

            switch (await unit.Completion)
            {
                case CommitOutcome.Committed:
                    mail?.Committed();
                    return result;
                case CommitOutcome.Refused:
                    refusedAt = snapshot.Counter;
                    break;
                case CommitOutcome.OutOfSpace:
                    return new(CollectionOutcome.OverQuota);
                default:
                    // Nothing was written, so the request may be repeated at a new owner.
                    throw new AskFailedException(dependencies.Owners.Find(ShardId.Of(mailbox)).Kind == HomeKind.Here
                        ? AskFailure.Failed : AskFailure.NotHere);
            }
        }

        return new(CollectionOutcome.Unavailable);
    }
}
