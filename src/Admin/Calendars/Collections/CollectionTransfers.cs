using MailCluster.Actors.Collections;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Calendars.Files;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Calendars.Collections;

/// <summary>Imports and exports calendars and address books as files. An import sends no invitations.</summary>
internal sealed class CollectionTransfers(
    CollectionOperations collections, ICollectionStore store, CollectionChanges changes, AuditLog auditLog,
    ICollectionShareStore shares)
{
    /// <summary>The size of one request. The command line sends a larger file in parts.</summary>
    public const int UploadOctetsMax = 32 * 1024 * 1024;

    private const long UnpackedOctetsMax = 128 * 1024 * 1024;

    private static readonly Refusal s_busy =
        new(RefusalKind.Busy, "Too many imports and exports", "Try again when another one has finished.");

    private readonly ExportSlots _slots = new();

    public async Task<Outcome<CollectionImportView>> ImportAsync(
        Caller caller, string address, string kind, CollectionImportRequest request, Stream content,
        CancellationToken cancellationToken)
    {
        var found =
            await collections.FindAsync(caller, Permission.ChangeMailbox, address, kind, null, cancellationToken);
        if ((found.Refusal ?? (request.Into is { } into ? CollectionNames.Check(into) : null)) is { } refusal)
        {
            return refusal;
        }

        if (!_slots.TryTake(caller.Tenant))
        {
            return s_busy;
        }

        try
        {
            using var upload = new MemoryStream();
            await content.CopyToAsync(upload, cancellationToken);

            // The request's thread also serves the sockets of mail clients.
            return await Task.Run(
                () => ImportAsync(
                    caller, found.Value!, request, new(upload.GetBuffer(), 0, (int)upload.Length), cancellationToken),
                cancellationToken);
        }
        catch (ImportFileException failure)
        {
            return new Refusal(RefusalKind.Invalid, "The file cannot be imported", failure.Message);
        }
        finally
        {
            _slots.Release(caller.Tenant);
        }
    }

    public async Task<Outcome<CollectionDownload>> ExportAsync(
        Caller caller, string address, string kind, string name, CancellationToken cancellationToken)
    {
        var found =
            await collections.FindAsync(caller, Permission.ChangeMailbox, address, kind, name, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var collection = found.Value.Named;
        using var audit =
            caller.Audit($"{collection.Kind.Word()}.export", found.Value.User).Set("name", null, collection.Name);
        await auditLog.RecordAsync(audit, cancellationToken);
        var isMember = !caller.Manages(found.Value.User);
        var omitsPersonal =
            isMember && collection.Kind == CollectionKind.Calendar && await shares.WasPersonalAsync(collection.Mailbox);
        return _slots.TryTake(caller.Tenant)
            ? new CollectionDownload(store, collection, new CollectionFile(collection))
            {
                IsAttachment = true,
                OmitsPersonalEvents = omitsPersonal,
                Tenant = found.Value.User.Tenant,
                Ended = () => _slots.Release(caller.Tenant),
            }
            : s_busy;
    }

    private async Task<Outcome<CollectionImportView>> ImportAsync(
        Caller caller, CollectionTarget target, CollectionImportRequest request, ArraySegment<byte> content,
        CancellationToken cancellationToken)
    {
        var writer = new ItemWriter(store, changes)
        {
            Replaces = request.Replace == true,
            IsDryRun = request.DryRun == true,
        };
        var (view, isAudited) = (new CollectionImportView(), writer.IsDryRun);
        foreach (var file in ImportFile.Open(content, target.Kind, request.Charset, UnpackedOctetsMax))
        {
            if (!isAudited)
            {
                using var audit = caller.Audit($"{target.Kind.Word()}.import", target.User)
                    .Set("into", null, request.Into).Set("replace", null, writer.Replaces);
                await auditLog.RecordAsync(audit, cancellationToken);
                isAudited = true;
            }

            var placed =
                await FindOrCreateAsync(target, ImportBatches.TargetOf(file, request.Into), writer, cancellationToken);
            if (placed.IsRefused)
            {
                return placed.Refusal;
            }

            view = view.Plus(new() { Collections = [placed.Value.DisplayName] });
            foreach (var batch in ImportBatches.Of(file, skipped => view = view.Plus(skipped), cancellationToken))
            {
                var written = await writer.WriteAsync(
                    placed.Value, [.. batch.Select(item => NewItem.Of(item, file.Name))], cancellationToken);
                if (written.IsRefused)
                {
                    return written.Refusal with
                    {
                        Detail = $"{written.Refusal.Detail} Items that were imported so far will not be duplicated.",
                    };
                }

                view = view.Plus(written.Value);
            }
        }

        return view;
    }

    /// <summary>Finds or creates the collection. A dry run gets an empty one that is not stored.</summary>
    private async Task<Outcome<Collection>> FindOrCreateAsync(
        CollectionTarget target, string name, ItemWriter writer, CancellationToken cancellationToken)
    {
        var mailbox = target.User.Id.Mailbox;
        var all = (await store.ListAsync(mailbox, cancellationToken)).RemoveAll(each => each.Kind != target.Kind);
        if (CollectionNames.Find(all, target.Kind, name) is { } found)
        {
            return found;
        }

        var create = new CollectionWrite.Create(
            target.Kind, CollectionNames.Unused(name, all.Select(static each => each.Name)),
            Collection.Named(name.Trim()));
        var result = writer.IsDryRun ? null : await changes.ApplyAsync(mailbox, create);
        return result?.ToRefusal() is { } refusal
            ? refusal
            : new Collection(mailbox, result?.Written[0].Version ?? -1, target.Kind, create.Name)
            {
                Properties = create.Properties,
            };
    }
}
