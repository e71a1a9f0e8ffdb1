using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Intake;
using MailCluster.Jmap.Core;
using MailCluster.Shared;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Blobs;

/// <summary>Stores and finds uploads. Each belongs to the person who has logged in, and to one account.</summary>
internal sealed class BlobUploads(
    IMailStore store, ISqlEngine engine, IResourceShortage shortage, JmapSettings settings, TimeProvider time)
{
    private readonly UploadStore _rows = new(engine, time);

    /// <summary>The limit for all uploads of a user, beyond which the oldest are deleted (RFC 8620 §6).</summary>
    public long OctetsPerUser => 4 * settings.MaxUploadSize;

    public async ValueTask<Blob?> FindAsync(JmapCall call, BodyId body) =>
        await _rows.FindAsync(UserOf(call), call.Account.Mailbox, body, call.Request.Aborted) is { } octets
            ? Blob.Of(store.Bodies, Blob.RawRow(body, octets)) : null;

    /// <summary>Returns null, without reading the rest, if the content is too large.</summary>
    /// <exception cref="StoreUnavailableException">The upload was not stored.</exception>
    public async ValueTask<(string Id, long Size)?> AddAsync(JmapCall call, Stream content)
    {
        if (shortage.Reason is { } reason)
        {
            throw new StoreUnavailableException(reason);
        }

        var staging = new BodyStaging(store.Bodies, store.Committer) { MayBeLocal = true };
        using var body = new UploadedBody(staging, BodyLayout.HeadOctetsMax) { Limit = settings.MaxUploadSize };
        var isRead = false;
        try
        {
            isRead = await body.TryReadAsync(content, call.Request.Aborted) && body.Octets <= body.Limit;
        }
        finally
        {
            if (!isRead)
            {
                body.Discard();
            }
        }

        if (body.Octets > body.Limit)
        {
            return null;
        }

        // An empty blob is never read, so it needs no body.
        if (!isRead || (body.Octets > 0 && !await TryCommitAsync(body)))
        {
            throw new StoreUnavailableException("An upload could not be stored.");
        }

        await _rows.AddAsync(
            UserOf(call), call.Account.Mailbox, [(body.Body, body.Octets)], OctetsPerUser, call.Request.Aborted);
        return (Ids.Format(BlobIds.Upload, body.Body.Value), body.Octets);
    }

    private static MailboxId UserOf(JmapCall call) => new(call.Request.User.Account.Value);

    /// <summary>After a failure, the sweeper deletes the staged chunks.</summary>
    private async ValueTask<bool> TryCommitAsync(UploadedBody body)
    {
        var unit = new CommitUnit(1);
        _ = unit.Contribute(
            store.Committer, null, new StoreOperation.InsertBody(body.Body, body.Head, body.Octets, body.Chunks));
        return await unit.Completion == CommitOutcome.Committed;
    }
}
