using System.Buffers;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Storage;
using MailCluster.Messages;
using MailCluster.Messages.Stored;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Jmap.Emails;

[Flags]
internal enum ContentNeeds
{
    None = 0,

    /// <summary>The header fields that <see cref="MessageHead"/> caches.</summary>
    CachedFields = 1,
    AllFields = 2,

    /// <summary>The preview and hasAttachment.</summary>
    Summary = 4,
    Parts = Summary | 8,

    /// <summary>The texts or headers of parts.</summary>
    PartTexts = Parts | 16,
}

/// <summary>A message, with the header and the outline if the caller needs them.</summary>
internal sealed record EmailContent(MessageText Text, HeaderReader? Header, MessageOutline? Outline)
{
    /// <summary>Reads the whole header. Returns null if the message was deleted.</summary>
    public static async ValueTask<EmailContent?> ReadAsync(MessageText text, MessageOutline? outline) =>
        await text.ReadHeaderAsync(HeaderText.OctetsMax) is { } header
            ? new(text, new(HeaderText.Shorten(header), await CharsetHints.ReadForHeaderAsync(text, header)), outline)
            : null;

    public bool HasAttachment(bool attachesPhotos) =>
        Outline!.HasAttachment || (attachesPhotos && BodyParts.ContainsPhoto(Outline));
}

/// <summary>Reads what a call needs of stored messages: from memory, from the stored cache, or in batches.</summary>
internal sealed class EmailContents(IMailStore store, MessageCache cache)
{
    /// <summary>Messages share a read if no more than this is needed of each.</summary>
    private const int SharedOctetsMax = 256 * 1024;

    /// <summary>The size of a read for any other message.</summary>
    private const int WindowOctets = 2 << 20;

    /// <summary>Returns "hasAttachment" of each message.</summary>
    public async ValueTask<bool[]> HaveAttachmentsAsync(StoredEmail[] emails, CancellationToken cancellationToken)
    {
        var found = new bool[emails.Length];
        var rows = Array.ConvertAll(emails, static email => email.Message);
        await ReadAsync(rows, ContentNeeds.Summary, Note, cancellationToken);
        return found;

        ValueTask<bool> Note(int index, EmailContent content)
        {
            found[index] = content.HasAttachment(emails[index].AttachesPhotos);
            return new(true);
        }
    }

    /// <summary>Records that the client is about to get the notice of a lost message under this Email's id.</summary>
    /// <exception cref="StoreUnavailableException">The notice must not be sent.</exception>
    public async ValueTask RecordNoticeAsync(MailboxId owner, StoredEmail email)
    {
        MessageNumber[] numbers = [.. email.Rows.Select(static row => row.Message.Number)];
        if (!await store.Bodies.RecordNoticeAsync(owner, email.Id, numbers))
        {
            throw new StoreUnavailableException("A lost message was moved or removed while it was read.");
        }
    }

    /// <param name="rows">Rows that the caller may read. Those that have been deleted since are skipped.</param>
    /// <param name="use">
    /// Gets the index of a row, and content that is valid until it returns. It returns false to stop. If the body turns
    /// out to be lost, it is called again with the notice that IMAP shows.
    /// </param>
    public async ValueTask ReadAsync(
        IReadOnlyList<FolderMessage> rows, ContentNeeds needs, Func<int, EmailContent, ValueTask<bool>> use,
        CancellationToken cancellationToken)
    {
        await LookUpAsync(rows, needs);
        var wanted = rows.Select(row => new BodyBeginning(row.Body, ExtentOf(row, needs))).ToArray();
        var shared = Math.Clamp(wanted.Sum(static one => (long)one.Octets), SharedOctetsMax, WindowOctets);
        var (ahead, window) = (new TextsAhead(store.Bodies, (int)shared), (byte[]?)null);
        for (var (index, goesOn) = (0, true); index < rows.Count && goesOn; index++)
        {
            await WorkTurn.TakeAsync();
            cancellationToken.ThrowIfCancellationRequested();
            var (row, octets) = (rows[index], wanted[index].Octets);
            try
            {
                var text = octets == 0 ? new(store.Bodies, row)
                    : octets > SharedOctetsMax
                        ? await OpenLargeAsync(row, octets, window ??= ArrayPool<byte>.Shared.Rent(WindowOctets))
                    : await ahead.OpenAsync(
                        row, wanted.Skip(index).Where(static one => one.Octets is > 0 and <= SharedOctetsMax));
                goesOn = await ReadOneAsync(row, text, needs) is not { } content || await use(index, content);
            }
            catch (StoreUnavailableException failure) when (failure.IsBodyLost())
            {
                var notice = await MessageText.OfLostAsync(store.Bodies, row);
                var content = await EmailContent.ReadAsync(notice, await OutlineReader.ReadAsync(notice));
                goesOn = await use(index, content!);
            }
        }

        // After an exception the buffers are left to the garbage collector, as a read may still write to them.
        ahead.Release();
        if (window is not null)
        {
            ArrayPool<byte>.Shared.Return(window);
        }
    }

    private static bool UsesHead(ContentNeeds needs) =>
        (needs & (ContentNeeds.CachedFields | ContentNeeds.AllFields)) == ContentNeeds.CachedFields;

    /// <summary>A single small message whose text is needed anyway is parsed sooner than it is looked up.</summary>
    private ValueTask LookUpAsync(IReadOnlyList<FolderMessage> rows, ContentNeeds needs)
    {
        var bodies = rows.Select(static row => row.Body);
        return rows is [{ Octets: <= BodyLayout.HeadOctetsMax }] && needs.HasFlag(ContentNeeds.PartTexts) ? default
            : cache.LookUpAsync(
            [
                (CachedText.Envelope, bodies.Where(body => UsesHead(needs) && cache.FindHead(body) is null)),
                (CachedText.Outline,
                    bodies.Where(body => needs.HasFlag(ContentNeeds.Summary) && cache.FindSummary(body) is null)),
            ]);
    }

    private MessageOutline? FindOutline(FolderMessage row, ContentNeeds needs) =>
        needs.HasFlag(ContentNeeds.Parts) ? cache.FindOutline(row.Body) : cache.FindSummary(row.Body);

    /// <summary>Returns how many leading bytes to read ahead. A text after a large attachment is read later.</summary>
    private int ExtentOf(FolderMessage row, ContentNeeds needs)
    {
        long header = needs.HasFlag(ContentNeeds.AllFields) || (UsesHead(needs) && cache.FindHead(row.Body) is null)
            ? ISealedBodies.InlineOctets : 0;
        var body = !needs.HasFlag(ContentNeeds.Summary) ? 0
            : FindOutline(row, needs) is not { } outline ? row.Octets
            : !needs.HasFlag(ContentNeeds.PartTexts) ? 0
            : BodyParts.Leaves(outline.Root).Where(static part => part.Text < SharedOctetsMax)
                .Select(static part => BodyValue.IsText(part) && part.Name.Length == 0 ? part.End : part.Text)
                .LastOrDefault();
        return (int)Math.Min(Math.Max(header, body), Math.Min(row.Octets, WindowOctets));
    }

    private async ValueTask<MessageText> OpenLargeAsync(FolderMessage row, int octets, byte[] window) =>
        await store.Bodies.ReadBeginningsAsync(new BodyBeginning[] { new(row.Body, octets) }, window, default) == 0
            ? new(store.Bodies, row)
        : octets < WindowOctets ? new(store.Bodies, row, window.AsMemory(0, octets))
        : MessageText.InBuffer(store.Bodies, row, window, octets);

    private async ValueTask<EmailContent?> ReadOneAsync(FolderMessage row, MessageText text, ContentNeeds needs)
    {
        var outline = needs.HasFlag(ContentNeeds.Summary)
            ? FindOutline(row, needs) ?? await cache.ReadOutlineAsync(row, text) : null;
        return needs.HasFlag(ContentNeeds.AllFields) ? await EmailContent.ReadAsync(text, outline)
            : !UsesHead(needs) ? new(text, null, outline)
            : await cache.ReadHeadAsync(row, text) is { } head ? new(text, new(head.Fields, head.Charset), outline)
            : null;
    }
}
