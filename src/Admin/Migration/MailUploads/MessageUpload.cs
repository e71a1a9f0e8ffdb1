using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Microsoft.AspNetCore.WebUtilities;

namespace MailCluster.Admin.Migration.MailUploads;

/// <summary>
/// Reads the messages of an upload one by one. Each gets its position in the mailbox before the next is read, and their
/// commits run concurrently.
/// </summary>
internal sealed class MessageUpload(IMailStore store, MessageImporter importer) : IDisposable
{
    /// <summary>
    /// The limit per request. The first 64 KiB of each message stay in memory until the commit, 4 MiB in all.
    /// </summary>
    public const int MessagesMax = 64;

    /// <summary>The limit on concurrent uploads. Further requests are refused with 429.</summary>
    public const int UploadsMax = 8;

    /// <summary>
    /// The messages of one request that may be in flight to another node. All uploads together must fit into a link's
    /// send queue.
    /// </summary>
    private const int ForwardedMax = 16;

    private readonly SemaphoreSlim _slots = new(UploadsMax);

    /// <summary>Takes an upload slot. Returns null if none is free.</summary>
    public IDisposable? TryEnter() => _slots.Wait(0) ? new UploadSlot(_slots) : null;

    public void Dispose() => _slots.Dispose();

    public async Task<IReadOnlyList<string>> FindKnownAsync(
        MailboxId mailbox, IReadOnlyList<string> keys, CancellationToken cancellationToken)
    {
        List<string> known = [];
        foreach (var key in keys)
        {
            if (await importer.LookAsync(mailbox, key, null, cancellationToken) == ImportVerdict.AlreadyThere)
            {
                known.Add(key);
            }
        }

        return known;
    }

    /// <summary>
    /// Returns one result per message, in order. Stops after a message that is temporarily refused; the client resends
    /// the rest.
    /// </summary>
    /// <exception cref="InvalidDataException">The content is not multipart.</exception>
    public async Task<IReadOnlyList<UploadResult>> RunAsync(
        MailboxId mailbox, MultipartReader parts, CancellationToken cancellationToken)
    {
        List<Task<UploadResult>> results = [];
        var owner = importer.HomeOf(mailbox);
        try
        {
            while (results.Count < MessagesMax && await parts.ReadNextSectionAsync(cancellationToken) is { } part)
            {
                // UIDs must arrive in order, but messages that are sent to another node in several parts can overtake
                // each other.
                var isPlaced = part.Headers?.ContainsKey(UploadHeaders.Folder) == true;
                results.Add(await TakeAsync(mailbox, owner, part, cancellationToken));
                if (owner is not null && (isPlaced || results.Count % ForwardedMax == 0))
                {
                    await Task.WhenAll(results);
                }

                if (results.Any(static result => result is
                    { IsCompletedSuccessfully: true, Result.Outcome: UploadOutcome.Unavailable }))
                {
                    break;
                }
            }
        }
        finally
        {
            // Commits continue after the client disconnects, and they read the buffers until they end.
            await Task.WhenAll(results);
        }

        return await Task.WhenAll(results);
    }

    /// <summary>
    /// The outer task completes when the message has been read and ordered, the inner when it is committed or refused.
    /// </summary>
    private async Task<Task<UploadResult>> TakeAsync(
        MailboxId mailbox, NodePeer? owner, MultipartSection part, CancellationToken cancellationToken)
    {
        if (UploadHeaders.Read(part, out var fault) is not { } headers)
        {
            return Task.FromResult(new UploadResult(UploadOutcome.Refused, fault));
        }

        var look = await importer.LookAsync(mailbox, headers.Key, headers.Origin.UniqueId, cancellationToken);
        if (look != ImportVerdict.Stored)
        {
            return Task.FromResult(UploadResult.Of(look));
        }

        var body = new UploadedBody(
            new BodyStaging(store.Bodies, store.Committer) { MayBeLocal = true }, importer.HeadOctetsMaxFor(owner));
        var isHandedOver = false;
        try
        {
            if (!await body.TryReadAsync(part.Body, cancellationToken))
            {
                return Task.FromResult(body.Octets > UploadedBody.OctetsMax
                    ? new UploadResult(
                        UploadOutcome.Refused, $"The size limit is {UploadedBody.OctetsMax} bytes.")
                    : new UploadResult(UploadOutcome.Unavailable));
            }

            isHandedOver = true;
            return ImportAsync(mailbox, owner, headers, body);
        }
        finally
        {
            if (!isHandedOver)
            {
                body.Discard();
                body.Dispose();
            }
        }
    }

    private async Task<UploadResult> ImportAsync(
        MailboxId mailbox, NodePeer? owner, UploadHeaders headers, UploadedBody body)
    {
        using (body)
        {
            var message = new ImportedMessage(
                mailbox, headers.Key, headers.Origin, body.Body, body.Head, (uint)body.Octets, body.Chunks,
                body.WireOctets) { Place = headers.Place, Note = headers.Note };
            var verdict = await importer.ImportAsync(message, owner);
            if (verdict is not (ImportVerdict.Stored or ImportVerdict.StoredWithoutKeywords))
            {
                // If the message was stored after all, it has no staged chunks left to discard.
                body.Discard();
            }

            return UploadResult.Of(verdict);
        }
    }

    private sealed class UploadSlot(SemaphoreSlim slots) : IDisposable
    {
        public void Dispose() => slots.Release();
    }
}
