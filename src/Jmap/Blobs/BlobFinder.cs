using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Jmap.Mailboxes;
using MailCluster.Messages;
using MailCluster.Messages.Stored;
using MailCluster.Shared;

namespace MailCluster.Jmap.Blobs;

/// <summary>A blob that has been parsed as a message.</summary>
internal sealed record ParsedBlob(Func<MessageText> OpenText, MessageOutline Outline);

/// <summary>Turns a client's blob id into data that the caller may read in the account of the call (I9).</summary>
internal sealed class BlobFinder(
    IMailStore store, MessageCache cache, BlobUploads uploads, DestroyedDrafts drafts, JmapFeatures features,
    FolderUses uses)
{
    /// <summary>The levels of attached messages. Each one is parsed to find the next.</summary>
    private const int DepthMax = 10;

    /// <summary>An attached message with a transfer encoding is parsed in memory, up to this size.</summary>
    private const int DecodedOctetsMax = 16 << 20;

    /// <summary>An outline takes about this many times its serialized size in memory.</summary>
    private const int OutlineGrowth = 6;

    /// <summary>Returns null both for a blob that does not exist and for one that the caller may not read.</summary>
    public async ValueTask<Blob?> FindAsync(JmapCall call, string blobId)
    {
        call.Request.Aborted.ThrowIfCancellationRequested();
        if (!Ids.IsValid(blobId) || blobId.AsSpan().Count(BlobIds.Part) > DepthMax)
        {
            return null;
        }

        if (blobId.LastIndexOf(BlobIds.Part) is >= 0 and var at)
        {
            return Ids.Parse(BlobIds.Part, blobId[at..]) is { } number
                && await FindParentAsync(call, blobId[..at]) is { } parent
                && await ParseAsync(call, blobId[..at], parent) is var (open, outline)
                && BodyParts.Leaves(outline.Root).FirstOrDefault(each => each.Number == number) is { } part
                    ? Blob.Of(open, part) : null;
        }

        if (Ids.Parse(BlobIds.Message, blobId) is { } body)
        {
            return await FindMessageAsync(call, new(body));
        }

        return Ids.Parse(BlobIds.Upload, blobId) is { } upload ? await uploads.FindAsync(call, new(upload))
            : features.All.OfType<IBlobSource>().FirstOrDefault(each => each.Prefix == blobId[0]) is { } source
                ? await source.FindAsync(call, blobId) : null;
    }

    /// <summary>Parses a blob once per request. Returns null if that would take too much memory.</summary>
    public async ValueTask<ParsedBlob?> ParseAsync(JmapCall call, string blobId, Blob blob)
    {
        var (request, key) = (call.Request, (typeof(ParsedBlob), call.Account.Id, blobId));
        if (request.Http.Items.TryGetValue(key, out var known))
        {
            return (ParsedBlob?)known;
        }

        if (blob.OpenText is not { } open)
        {
            if (blob.Size > DecodedOctetsMax || !request.TryReserve(blob.Size))
            {
                return null;
            }

            var bytes = await blob.ReadAllAsync();
            open = () => new(store.Bodies, Blob.RawRow(default, bytes.Length), bytes);
        }

        if (blob.Stored?.Body is { } body && cache.FindSummary(body) is null)
        {
            await cache.LookUpAsync(CachedText.Outline, [body]);
        }

        var outline = blob.Stored is not { } row ? await OutlineReader.ReadAsync(open())
            : cache.FindOutline(row.Body) ?? await cache.ReadOutlineAsync(row, open());
        var parsed = request.TryReserve(outline.CalculateSize() * OutlineGrowth) ? new ParsedBlob(open, outline) : null;
        request.Http.Items[key] = parsed;
        return parsed;
    }

    private async ValueTask<Blob?> FindMessageAsync(JmapCall call, BodyId body)
    {
        if (await call.Request.TryOpenAccountAsync(call.Account.Mailbox) is not { } account)
        {
            return null;
        }

        var (_, found) = await call.FindEmailsAsync(account, [body]);
        if (!found.TryGetValue(body, out var email))
        {
            return null;
        }

        // The caller may parse the blob, which stores its outline.
        uses.Note(CacheKind.Headers, account.Owner, email.Rows);
        return Blob.Of(store.Bodies, email.Message);
    }

    private async ValueTask<Blob?> FindParentAsync(JmapCall call, string blobId)
    {
        var blob = await FindAsync(call, blobId);
        if (blob is null && Ids.Parse(BlobIds.Message, blobId) is { } body)
        {
            return await drafts.FindAsync(call, new(body));
        }

        return blob;
    }
}
