using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.ObjectStorage;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.ColdMail;

/// <summary>The result of writing one pack.</summary>
/// <param name="Bodies">The number of bodies that were switched to it.</param>
/// <param name="Octets">The size of the pack.</param>
/// <param name="HasMore">True if the same mailbox has more to pack now.</param>
internal readonly record struct PackResult(int Bodies, long Octets, bool HasMore);

/// <summary>Packs the cold messages of a mailbox in the order of their arrival, up to the first recent one.</summary>
/// <param name="moveToObjects">Gives a body the form that it has in a store with objects.</param>
internal sealed class MailboxPacker(
    BodyRows rows, PackWriter writer, Func<BodyForm, CancellationToken, Task<bool>> moveToObjects, ILogger log)
{
    /// <summary>The rows of this many bodies are in memory at once, with up to 64 KiB each.</summary>
    private const int MessagesPerPage = 64;

    /// <summary>Limits the work for one pack if most bodies are packed already, such as those of copies.</summary>
    private const int PagesMax = 128;

    /// <summary>Writes at most one pack.</summary>
    /// <exception cref="ObjectStoreException">The pack could not be stored. No row has given up its bytes.</exception>
    /// <exception cref="StoreUnavailableException">The database or the object store is unavailable.</exception>
    public async Task<PackResult> PackAsync(long mailbox, ColdAge age, CancellationToken cancellationToken)
    {
        var position = await rows.Engine.ReadByIndexAsync(
            session => PackPositions.FindAsync(session, mailbox), cancellationToken).ConfigureAwait(false);
        var draft = new Draft(mailbox, position.Number);
        for (var page = 0; page < PagesMax && draft.HasMore && !draft.IsFull; page++)
        {
            await AddPageAsync(draft, age, cancellationToken).ConfigureAwait(false);
        }

        IReadOnlyList<PackEntry> switched = [];
        if (draft is { Content: { Entries.Count: > 0 } content, Wanted.Count: > 0 })
        {
            // The position is saved with the pack, so a failover cannot keep the one and lose the other.
            switched = await writer.StoreAsync(content, SaveAsync, cancellationToken).ConfigureAwait(false);
        }
        else if (draft.Reached([]) != position.Number)
        {
            _ = await rows.Engine.WriteAsync(session => SaveAsync(session, []), cancellationToken)
                .ConfigureAwait(false);
        }

        var packed = switched.Count(static entry => entry.FromPack is null);
        var hasAdvanced = packed > 0 || draft.Wanted.Count == 0;
        return new(packed, draft.Content?.Octets ?? 0, draft.HasMore && hasAdvanced);

        ValueTask<int> SaveAsync(ISqlSession session, IReadOnlyList<PackEntry> entries) =>
            PackPositions.SaveAsync(session, mailbox, position with { Number = draft.Reached(entries) });
    }

    /// <summary>A large body must be an object first. A small plain one must be entirely in its row.</summary>
    private static bool CanBeCut(BodyRow row)
    {
        if (row.Name is { } name)
        {
            return !ObjectNames.IsInDatabase(name);
        }

        return row.IsSealed || (row.Octets <= BodyLayout.HeadOctetsMax && row.Head.Length == row.Octets);
    }

    private async Task AddPageAsync(Draft draft, ColdAge age, CancellationToken cancellationToken)
    {
        var page = await rows.Engine.ReadByIndexAsync(
            session => PackPositions.ListMessagesAsync(session, draft.Mailbox, draft.Last, age, MessagesPerPage),
            cancellationToken).ConfigureAwait(false);
        var cold = page.TakeWhile(static message => message.IsCold).ToArray();
        var found = await rows.ListAsync(
            Array.ConvertAll(cold, static message => message.Body), BodyLayout.HeadOctetsMax, cancellationToken)
            .ConfigureAwait(false);
        var unpacked = found.Where(static row => row is { Pack: null, Tail: null }).ToDictionary(static row => row.Id);
        foreach (var message in cold)
        {
            if (draft.IsFull)
            {
                return;
            }

            if (unpacked.Remove(message.Body, out var row) && !draft.Wanted.ContainsKey(row.Id))
            {
                await AddAsync(draft, message, row, cancellationToken).ConfigureAwait(false);
            }

            draft.Last = message.Number;
        }

        draft.HasMore = cold.Length == MessagesPerPage;
    }

    private async Task AddAsync(Draft draft, UnpackedMessage message, BodyRow row, CancellationToken stop)
    {
        if (draft.Content is null)
        {
            draft.Content = writer.Begin(draft.Mailbox, message.Number);
            await writer.JoinPreviousAsync(draft.Content, static _ => true, stop).ConfigureAwait(false);
        }

        try
        {
            var ready = row;
            if (!CanBeCut(row))
            {
                _ = await moveToObjects(new(row.Id, row.Octets, row.IsSealed, row.Name), stop).ConfigureAwait(false);
                draft.MovedOctets += row.Octets;
                ready = await rows.FindAsync(row.Id, 0, BodyLayout.HeadOctetsMax, stop).ConfigureAwait(false);
            }

            if (ready is { Pack: null } && CanBeCut(ready) && !draft.Content.Contains(row.Id))
            {
                draft.Content.Add(ready);
            }

            draft.Wanted[row.Id] = message.Number;
        }
        catch (Exception failure) when (IsDamage(failure))
        {
            BodyLog.NotPacked(log, row.Id, failure.Message);
        }
    }

    private static bool IsDamage(Exception failure) =>
        failure is CryptographicException || (failure is StoreUnavailableException unread && unread.IsBodyLost());

    /// <summary>The state of one call.</summary>
    private sealed class Draft(long mailbox, long after)
    {
        /// <summary>Limits the time of a call in which large bodies must become objects first.</summary>
        private const long MovedOctetsMax = 256L << 20;

        public long Mailbox => mailbox;

        /// <summary>Null until the first body is found.</summary>
        public PackContent? Content { get; set; }

        /// <summary>The bodies that should be packed, each with the number of its first message.</summary>
        public Dictionary<long, long> Wanted { get; } = [];

        /// <summary>The number of the last message that was handled.</summary>
        public long Last { get; set; } = after;

        public long MovedOctets { get; set; }

        public bool HasMore { get; set; } = true;

        public bool IsFull => Content?.IsFull == true || MovedOctets >= MovedOctetsMax;

        /// <summary>The position stays before a body that was locked or changed, so the next pass tries it.</summary>
        public long Reached(IReadOnlyList<PackEntry> switched)
        {
            var left = Wanted.Keys.Except(switched.Select(static entry => entry.Body)).ToArray();
            return left.Length == 0 ? Last : left.Min(body => Wanted[body]) - 1;
        }
    }
}
