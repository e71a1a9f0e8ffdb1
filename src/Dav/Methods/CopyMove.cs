using MailCluster.Actors.Collections;
using MailCluster.Dav.Http;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Methods;

/// <summary>
/// COPY and MOVE (RFC 4918 §9.8 and §9.9) within one user's home. Each is one commit, except a MOVE between owners.
/// </summary>
internal static class CopyMove
{
    public static async ValueTask<DavError?> RunAsync(DavRequest request, Resource source)
    {
        var overwrite = request.Header("Overwrite")?.ToUpperInvariant() ?? "T";
        if (request.Header("Destination") is not { } destination || overwrite is not ("T" or "F"))
        {
            return DavError.BadRequest("The request needs a Destination header, and Overwrite must be T or F.");
        }

        var to = request.Path.Resolve(destination);
        if (await request.IsForeignAsync(to))
        {
            return DavError.NeedsPrivilege(to.Parent.Href, "bind", "The destination belongs to another user.");
        }

        if (to with { Owner = "" } == source.Path with { Owner = "" })
        {
            return DavError.Forbidden("The source and the destination are the same.");
        }

        if (await request.Others.CheckOwnerAsync(to) is { } unavailable)
        {
            return unavailable;
        }

        var replaced = await request.FindAsync(to);
        if (replaced is not null && overwrite == "F")
        {
            return DavError.Changed;
        }

        var isMove = request.Http.Request.Method == "MOVE";
        var error = source.Item is not null ? await TransferAsync(request, source, to, replaced, isMove)
            : isMove && source.Is(ResourceKinds.WithItems) ? await RenameAsync(request, source, to, replaced)
            : DavError.Forbidden("Items can be copied and moved. Calendars and address books can only be moved.");
        return error ?? request.Done(replaced is null ? StatusCodes.Status201Created : StatusCodes.Status204NoContent);
    }

    private static async ValueTask<DavError?> RenameAsync(
        DavRequest request, Resource source, DavPath to, Resource? replaced)
    {
        if (to.Place != PathKind.Collection || to.IsContacts != source.Path.IsContacts
            || replaced?.Kind == ResourceKinds.Outbox)
        {
            return MakeCollection.Misplaced(source.Path.IsContacts);
        }

        if (!source.IsOwn || ReservedNames.Contains(to.Collection))
        {
            return source.IsOwn ? MakeCollection.Reserved : DavError.NeedsPrivilege(
                source.Path.Parent.Href, "unbind", "Only your own calendars and address books can be moved.");
        }

        var rename = new CollectionWrite.Rename(source.Collection!.Id, to.Collection);
        return await request.WriteAsync(
            to, replaced is null ? [rename] : [new CollectionWrite.Drop(replaced.Collection!.Id), rename]);
    }

    private static async ValueTask<DavError?> TransferAsync(
        DavRequest request, Resource source, DavPath to, Resource? replaced, bool isMove)
    {
        var item = source.Item!;
        var (parent, error) = await ItemMethods.FindParentAsync(request, to);
        error ??= (isMove ? source.DenyWrite("unbind") : null) ?? replaced?.DenyWrite("write-content");
        var content = error is null ? ItemContent.Read(parent!, item.Data!) : default;
        if ((error ?? content.Error) is { } refusal)
        {
            return refusal;
        }

        var collection = parent!.Collection!;
        var put = new CollectionWrite.Put(collection.Id, to.Item, item.Data!, item.Index)
        {
            Condition = ItemCondition.Unchanged(replaced?.Item),
        };
        if (collection.Mailbox != source.Collection!.Mailbox || !(isMove || source.IsOwn))
        {
            // The user's view of the item is stored first, so a failure leaves two copies and never none.
            return content.Calendar is { IsScheduled: true } ? OnlyOneCopy(source)
                : WriteErrors.Of(await ItemMethods.StoreAsync(request, parent, put, content, replaced?.Item), to)
                    ?? (isMove ? await ItemMethods.RemoveAsync(request, source, ItemCondition.Unchanged(item), false)
                        : null);
        }

        if (!isMove && item.ScheduleTag is not null && collection.Id != item.Collection)
        {
            return OnlyOneCopy(source);
        }

        // Within the owner's mailbox, the item keeps what the user does not see.
        if ((source.IsOwn ? item : await request.Store.FindItemAsync(source.Collection, item.Name, request.Aborted))
            is not { } stored)
        {
            return DavError.Changed;
        }

        put = put with
        {
            Data = stored.Data!,
            ScheduleTag = stored.ScheduleTag is null ? ScheduleTagChange.None : ScheduleTagChange.Renew,
            Properties = stored.Properties,
        };
        CollectionWrite[] writes = isMove
            ? [new CollectionWrite.Delete(item.Collection, item.Name, ItemCondition.Unchanged(item)), put] : [put];
        return WriteErrors.Of(await request.Services.Changes.ApplyAsync(collection.Mailbox, writes), to);
    }

    /// <summary>RFC 6638 §3.2.4.1: a reply could not tell which copy to update.</summary>
    private static DavError OnlyOneCopy(Resource source) => new(
        StatusCodes.Status403Forbidden, "An event with attendees can be in only one calendar, and keeps its owner.",
        new Element(Name.CalDav("unique-scheduling-object-resource"), Element.Href(source.Path.Href)));
}
