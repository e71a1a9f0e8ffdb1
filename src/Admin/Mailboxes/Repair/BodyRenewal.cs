using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using MailCluster.Actors;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Mailboxes.Removed;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage;
using MailCluster.Storage.Repair;

namespace MailCluster.Admin.Mailboxes.Repair;

/// <summary>
/// Replaces the messages of one repaired body in one mailbox. They get a new body, because its id is their JMAP id. The
/// same commit marks their old numbers as restored, so that nothing is put back twice (invariant I2).
/// </summary>
internal sealed class BodyRenewal(
    MailboxId mailbox, BodyId body, RenewalStore renewals, IMailStore store, OpenFolders folders, IRemovedStore removed)
{
    /// <summary>A commit conflicts if a client has changed the mailbox since the messages were read.</summary>
    private const int AttemptsMax = 10;

    /// <param name="headOctets">The bytes of a message that may travel to another node with its request.</param>
    /// <returns>The number of messages that have new ids.</returns>
    /// <exception cref="StoreUnavailableException">The body or the mailbox is unavailable.</exception>
    /// <exception cref="AskFailedException">The outcome is unknown. Repeating the call is safe.</exception>
    public async Task<int> RunAsync(int headOctets, CancellationToken cancellationToken)
    {
        var renewal = await PrepareAsync(cancellationToken);
        if (renewal.IsEmpty)
        {
            return 0;
        }

        using var copy =
            new UploadedBody(new BodyStaging(store.Bodies, store.Committer) { MayBeLocal = true }, headOctets);
        var count = 0;
        try
        {
            await using var content = Open(body, renewal.Messages.First().Octets);
            if (!await copy.TryReadAsync(content, cancellationToken))
            {
                throw new StoreUnavailableException("The store did not accept the copy of the message.");
            }

            count = await CommitAsync(copy, cancellationToken);
            return count;
        }
        finally
        {
            // If the copy was committed after all, it has no staged chunks left to discard.
            if (count == 0)
            {
                copy.Discard();
            }
        }
    }

    private static StoreUnavailableException KeepsChanging() => new("The mailbox keeps changing.");

    /// <summary>\Deleted is cleared, because it was meant for the notice.</summary>
    private static PutMessage ToPut(RemovedMessage message, BodyId copy, bool withKeywords) => new(
        copy, message.Octets, message.WireOctets, message.Traits, message.Received.ToUnixTimeMilliseconds(),
        message.Flags & ~MessageAttributes.Deleted, withKeywords ? message.Keywords : []);

    private static MailboxChange.Batch ToBatch(
        Renewal renewal, Dictionary<FolderId, FolderId> targets, BodyId copy, bool withKeywords)
    {
        var puts = renewal.Messages
            .GroupBy(message => targets[message.FolderId], message => ToPut(message, copy, withKeywords))
            .Select(static group => new MailboxChange.Put(group.Key, [.. group])).ToArray();
        var marked = renewal.Messages.Select(static message => message.Number).Union(Replaced(renewal));
        puts[0] = puts[0] with { Restored = [.. marked.Order()] };
        var removals = renewal.Present.GroupBy(static message => message.FolderId).Select(ToRemoval);
        return new([.. puts, .. removals], new ChangeCondition(renewal.ModSeq, WriteImpact.Change));
    }

    private static MailboxChange.Remove ToRemoval(IGrouping<FolderId, RemovedMessage> messages)
    {
        var numbers = messages.Select(static message => message.Number);
        return new(messages.Key, [.. numbers], messages.Sum(static message => (long)message.Octets)) { IsMove = true };
    }

    /// <summary>Returns the removed messages for which a returning message stands.</summary>
    private static ImmutableArray<MessageNumber> Replaced(Renewal renewal) =>
        renewal.Deleted.IsEmpty ? [] : renewal.Restorable;

    private async Task<int> CommitAsync(UploadedBody copy, CancellationToken cancellationToken)
    {
        var insert = new StoreOperation.InsertBody(copy.Body, copy.Head.ToArray(), copy.Octets, copy.Chunks);
        var withKeywords = true;
        for (var attempt = 1; attempt <= AttemptsMax; attempt++)
        {
            var renewal = await PrepareAsync(cancellationToken);
            if (renewal.IsEmpty)
            {
                return 0;
            }

            var targets = await FindFoldersAsync(renewal, cancellationToken);
            var batch = ToBatch(renewal, targets, copy.Body, withKeywords);
            var changed = await folders.ChangeAsync(mailbox, batch, [insert]);
            switch (changed.Outcome)
            {
                case ChangeOutcome.Done:
                    await ForgetAsync(renewal);
                    return renewal.Messages.Count();
                case ChangeOutcome.LimitReached when withKeywords:
                    // The mailbox has no room for more keywords. The mail matters more than its labels.
                    withKeywords = false;
                    break;
                case not ChangeOutcome.Conflict:
                    throw new StoreUnavailableException("The mailbox does not accept writes now.");
            }
        }

        throw KeepsChanging();
    }

    private async Task<Renewal> PrepareAsync(CancellationToken cancellationToken)
    {
        for (var attempt = 1; attempt <= AttemptsMax; attempt++)
        {
            if (await renewals.PrepareAsync(mailbox, body, cancellationToken) is not { } renewal)
            {
                continue;
            }

            List<ServedNotice> needless = [];
            foreach (var ofFolder in renewal.Deleted.GroupBy(static notice => notice.Message.FolderId))
            {
                var restored = await CountRestoredAsync(ofFolder.First(), cancellationToken);
                needless.AddRange(ofFolder.Take(restored));
            }

            if (needless.Count > 0)
            {
                await renewals.ForgetAsync(mailbox, needless.Select(static notice => notice.Message.Number));
            }

            return renewal with { Deleted = renewal.Deleted.RemoveAll(needless.Contains) };
        }

        throw KeepsChanging();
    }

    /// <summary>Counts the copies of a deleted message that a backup or an import has put into its folder.</summary>
    private async Task<int> CountRestoredAsync(ServedNotice notice, CancellationToken cancellationToken)
    {
        var count = 0;
        byte[]? digest = null;
        foreach (var other in await renewals.ListAlikeAsync(notice, cancellationToken))
        {
            digest ??= await DigestAsync(body, notice.Message.Octets, cancellationToken);
            try
            {
                var otherDigest = await DigestAsync(other, notice.Message.Octets, cancellationToken);
                count += digest.AsSpan().SequenceEqual(otherDigest) ? 1 : 0;
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyLost())
            {
                // A lost message is no replacement.
            }
        }

        return count;
    }

    /// <summary>Maps each message's folder to the one that gets it. A deleted folder is created again.</summary>
    private async Task<Dictionary<FolderId, FolderId>> FindFoldersAsync(Renewal renewal, CancellationToken stop)
    {
        var restorer = new MessageRestorer(removed, folders);
        Dictionary<FolderId, FolderId> targets = [];
        foreach (var message in renewal.Messages.DistinctBy(static message => message.FolderId))
        {
            targets[message.FolderId] = await restorer.FindOrCreateAsync(mailbox, message, stop);
        }

        return targets;
    }

    private async Task ForgetAsync(Renewal renewal)
    {
        if (Replaced(renewal) is { IsEmpty: false } replaced)
        {
            await removed.ForgetMessagesAsync(mailbox, replaced, CancellationToken.None);
        }

        await renewals.ForgetAsync(mailbox, renewal.Messages.Select(static message => message.Number));
    }

    private async Task<byte[]> DigestAsync(BodyId source, long octets, CancellationToken cancellationToken)
    {
        await using var content = Open(source, octets);
        return await SHA256.HashDataAsync(content, cancellationToken);
    }

    private PieceStream Open(BodyId source, long octets) => new(octets, ReadAsync(source, octets));

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(
        BodyId source, long octets, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var buffer = new byte[Math.Min(octets, BodyLayout.ChunkOctets)];
        for (var offset = 0L; offset < octets;)
        {
            var count = await store.Bodies.ReadAsync(source, offset, buffer, cancellationToken);
            if (count <= 0)
            {
                throw new StoreUnavailableException("The message is shorter than its recorded size.");
            }

            offset += count;
            yield return buffer.AsMemory(0, count);
        }
    }
}
