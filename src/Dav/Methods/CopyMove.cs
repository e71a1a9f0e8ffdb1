using MailCluster.Actors.Collections;
using MailCluster.Dav.Http;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Methods;

/// <summary>COPY and MOVE (RFC 4918 §9.8 and §9.9) within one user's home. Each is one commit.</summary>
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

        var replaced = await request.FindAsync(to);
        if (replaced is not null && overwrite == "F")
        {
            return DavError.Changed;
        }

        var isMove = request.Http.Request.Method == "MOVE";
        var error = source.Item is not null ? await TransferAsync(request, source, to, replaced?.Item, isMove)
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

        var rename = new CollectionWrite.Rename(source.Collection!.Id, to.Collection);
        return await request.WriteAsync(
            to, replaced is null ? [rename] : [new CollectionWrite.Drop(replaced.Collection!.Id), rename]);
    }

    private static async ValueTask<DavError?> TransferAsync(
        DavRequest request, Resource source, DavPath to, CollectionItem? replaced, bool isMove)
    {
        var item = source.Item!;
        var (parent, error) = await ItemMethods.FindParentAsync(request, to);
        if ((error ?? ItemContent.Read(parent!, item.Data!).Error) is { } refusal)
        {
            return refusal;
        }

        if (!isMove && item.ScheduleTag is not null && parent!.Collection!.Id != item.Collection)
        {
            // RFC 6638 §3.2.4.1: a reply could not tell which copy to update.
            return new(
                StatusCodes.Status403Forbidden, "An event with attendees can be in only one calendar.",
                new Element(Name.CalDav("unique-scheduling-object-resource"), Element.Href(source.Path.Href)));
        }

        var put = new CollectionWrite.Put(parent!.Collection!.Id, to.Item, item.Data!, item.Index)
        {
            Condition = ItemCondition.Unchanged(replaced),
            ScheduleTag = item.ScheduleTag is null ? ScheduleTagChange.None : ScheduleTagChange.Renew,
            Properties = item.Properties,
        };
        return await request.WriteAsync(
            to,
            isMove ? [new CollectionWrite.Delete(item.Collection, item.Name, ItemCondition.Unchanged(item)), put]
                : [put]);
    }
}
