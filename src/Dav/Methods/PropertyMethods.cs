using MailCluster.Actors.Collections;
using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Reports;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Methods;

/// <summary>PROPFIND and PROPPATCH (RFC 4918 §9.1 and §9.2).</summary>
internal static class PropertyMethods
{
    private static readonly Name[] Forms = [Name.Dav("prop"), Name.Dav("allprop"), Name.Dav("propname")];

    public static async ValueTask<DavError?> FindAsync(DavRequest request, Resource target)
    {
        var (body, error) = await RequestBody.ReadXmlAsync(request.Http);
        if (error is not null || (body is not null
            && (body.Name != Name.Dav("propfind") || body.Children.Count(child => Forms.Contains(child.Name)) != 1)))
        {
            return error ?? DavError.BadRequest("The body must be a propfind with one of prop, allprop and propname.");
        }

        var depth = request.Depth ?? DavRequest.Infinity;
        if (depth > 1 && target.Path.Place is PathKind.Root or PathKind.Homes or PathKind.Home)
        {
            return DavError.Forbidden(Name.Dav("propfind-finite-depth"), "Send the header Depth: 0 or Depth: 1.");
        }

        var properties = new PropertyRequest(request, body);
        if (properties.Error is not null)
        {
            return properties.Error;
        }

        using var listing = new Listing(properties);
        if (target.Item is { } item)
        {
            await listing.AddItemsAsync(target, [item]);
            return await listing.CompleteAsync();
        }

        await listing.AddAsync(target);
        if (depth > 0 && target.Is(ResourceKinds.WithItems))
        {
            await listing.AddItemsAsync(target, await request.ItemsOf(target).ListAsync());
        }
        else if (depth > 0)
        {
            foreach (var member in await request.ListAsync(target))
            {
                await listing.AddAsync(member);
            }
        }

        return await listing.CompleteAsync();
    }

    public static async ValueTask<DavError?> PatchAsync(DavRequest request, Resource target)
    {
        var (body, error) = await RequestBody.ReadXmlAsync(request.Http);
        var isInbox = target.Kind == ResourceKinds.Inbox;
        var all = isInbox ? await request.Store.ListAsync(request.Mailbox, request.Aborted) : [];
        var update = new PropertyUpdate(target, body, isNew: false, isInbox ? all.AsEnumerable() : null);
        if (body?.Name != Name.Dav("propertyupdate") || update.IsEmpty)
        {
            return error ?? DavError.BadRequest("The body must be a propertyupdate that names a property.");
        }

        CollectionWrite Write() => target.Item is not { } item
            ? new CollectionWrite.SetProperties(target.Collection!.Id, update.Changes)
            : new CollectionWrite.Put(item.Collection, item.Name, item.Data!, item.Index)
            {
                Condition = ItemCondition.Unchanged(item),
                ScheduleTag = item.ScheduleTag is null ? ScheduleTagChange.None : ScheduleTagChange.Keep,
                Properties = update.Stored,
            };
        var choice = update.ChosenCalendar is { } chosen ? InvitationCalendar.Choose(all, chosen) : [];
        var refusal = !update.IsAccepted ? null
            : target.Share is not { } shared ? await request.WriteAsync(target.Path, [Write(), .. choice])
            : await request.Services.Access.SetPropertiesAsync(request.User.Account, shared, update.Changes) ? null
            : WriteErrors.Of(new CollectionResult(CollectionOutcome.TooLarge), target.Path);
        if (refusal is not null)
        {
            return refusal;
        }

        await XmlResponse.SendAsync(
            request.Response, StatusCodes.Status207MultiStatus, Name.Dav("multistatus"),
            [new Element(Name.Dav("response"), [Element.Href(target.Path.Href), .. update.PropStats()])]);
        return null;
    }
}
