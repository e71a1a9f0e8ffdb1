using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Blobs;

/// <summary>
/// Keeps the parts of a draft for the person who has destroyed it. At every save, webmails name an attachment by the id
/// that it had when the draft was opened.
/// </summary>
internal sealed class DestroyedDrafts(IMailStore store, ISqlEngine engine, BlobUploads uploads, TimeProvider time)
{
    /// <summary>A call that destroys more drafts than this is clearing a folder.</summary>
    private const int PerCallMax = 32;

    private readonly UploadStore _rows = new(engine, time);

    public async ValueTask<Blob?> FindAsync(JmapCall call, BodyId body)
    {
        var key = (call.Account.Mailbox, body);
        if (!call.Request.UsedDrafts.TryGetValue(key, out var octets))
        {
            if (await _rows.FindAsync(OwnerOf(call), call.Account.Mailbox, body, call.Request.Aborted) is not { } size
                || !await store.Bodies.ExistsAsync(body, call.Request.Aborted))
            {
                return null;
            }

            octets = size;
            call.Request.UsedDrafts[key] = size;
        }

        return Blob.OfUnconverted(store.Bodies, body, octets);
    }

    /// <summary>Also renews the drafts that the request has used, so that later ones cannot displace them.</summary>
    public async ValueTask KeepAsync(JmapCall call, IEnumerable<PutMessage> destroyed)
    {
        var used = call.Request.UsedDrafts.Where(one => one.Key.Account == call.Account.Mailbox)
            .Select(static one => (one.Key.Body, one.Value));
        var bodies = WithinLimits(used.Union(destroyed.Select(static draft => (draft.Body, (long)draft.Octets))));
        if (bodies is [])
        {
            return;
        }

        try
        {
            await _rows.AddAsync(
                OwnerOf(call), call.Account.Mailbox, bodies, uploads.OctetsPerUser, CancellationToken.None);
        }
        catch (StoreUnavailableException)
        {
            // The client must learn that its draft was saved. If a later save lacks a part, that draft stays.
        }
    }

    private static MailboxId OwnerOf(JmapCall call) => UploadStore.DraftsOf(call.Request.User.Account.Mailbox);

    private (BodyId, long)[] WithinLimits(IEnumerable<(BodyId Body, long Octets)> drafts)
    {
        List<(BodyId, long)> kept = [];
        var room = uploads.OctetsPerUser;
        foreach (var draft in drafts.Take(PerCallMax))
        {
            if (draft.Octets <= room)
            {
                kept.Add(draft);
                room -= draft.Octets;
            }
        }

        return [.. kept];
    }
}
