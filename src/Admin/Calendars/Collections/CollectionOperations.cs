using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Calendars;

namespace MailCluster.Admin.Calendars.Collections;

/// <summary>A user's collections of one kind, and the one that a request has named, if any.</summary>
internal sealed record CollectionTarget(AccountRecord User, CollectionKind Kind, ImmutableArray<Collection> All)
{
    public Collection Named { get; init; } = null!;
}

/// <summary>Lists, adds, removes and publishes a user's calendars and address books.</summary>
internal sealed class CollectionOperations(
    MemberDirectory lookup, ICollectionStore store, CollectionChanges changes, PublicationStore publications,
    PublicEndpoints endpoints, AuditLog auditLog)
{
    public Task<Outcome<Page<CollectionView>>> ListAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, MemberTask.Collections, address, cancellationToken)
        .RunAsync<Page<CollectionView>>(async user =>
        {
            var published = await publications.ListAsync(user.Id.Mailbox, cancellationToken);
            var all = await store.ListAsync(user.Id.Mailbox, cancellationToken);
            var chosen = InvitationCalendar.Of(all).Id;
            var views = all.Where(static each => each.Kind is CollectionKind.Calendar or CollectionKind.AddressBook)
                .OrderBy(static each => each.Kind)
                .Select(each => View(caller, user, each, published) with { TakesInvitations = each.Id == chosen });
            return new Page<CollectionView>([.. views], null);
        });

    public async Task<Outcome<CollectionView>> AddAsync(
        Caller caller, string address, string kind, NewCollection wanted, CancellationToken cancellationToken)
    {
        var found = await FindAsync(caller, Permission.ChangeMailbox, address, kind, null, cancellationToken);
        if ((found.Refusal ?? CollectionNames.Check(wanted.DisplayName)) is { } refusal)
        {
            return refusal;
        }

        if (wanted.Color is not null && !CollectionNames.IsColor(wanted.Color))
        {
            return Refusal.Invalid("The colour", "Use the form #3366FF.");
        }

        var (user, type, all) = found.Value!;
        if (wanted.Name is null && CollectionNames.Find(all, type, wanted.DisplayName) is not null)
        {
            return Refusal.Taken("The name is taken", $"{user.Address} has the {type.Noun()} {wanted.DisplayName}.");
        }

        var properties = Collection.Named(wanted.DisplayName.Trim());
        var name = wanted.Name ?? CollectionNames.Unused(wanted.DisplayName, all.Select(static each => each.Name));
        var withColor = wanted.Color is null ? properties : properties.Add(CollectionProperty.Color, wanted.Color);
        var create = new CollectionWrite.Create(type, name, withColor);
        var result = await changes.ApplyAsync(user.Id.Mailbox, create);
        if (result.ToRefusal() is { } failure)
        {
            return failure;
        }

        using var audit = caller.Audit($"{type.Word()}.add", user).Set("name", null, create.Name);
        await auditLog.RecordAsync(audit, cancellationToken);
        var added = new Collection(user.Id.Mailbox, result.Written[0].Version, type, create.Name);
        return View(caller, user, added with { Properties = properties }, []);
    }

    public async Task<Refusal?> RemoveAsync(
        Caller caller, string address, string kind, string name, CancellationToken cancellationToken)
    {
        var found = await FindAsync(caller, Permission.ChangeMailbox, address, kind, name, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var collection = found.Value.Named;
        if (collection.IsDefault)
        {
            return new CollectionResult(CollectionOutcome.Protected).ToRefusal();
        }

        using var audit = caller.Audit($"{collection.Kind.Word()}.remove", found.Value.User)
            .Set("name", collection.Name, null).Set("items", collection.Items, null);
        await auditLog.RecordAsync(audit, cancellationToken);
        var result = await changes.ApplyAsync(collection.Mailbox, new CollectionWrite.Drop(collection.Id));
        return result.ToRefusal();
    }

    /// <summary>Chooses the calendar into which new invitations go. Earlier ones stay where they are.</summary>
    public async Task<Refusal?> ChooseForInvitationsAsync(
        Caller caller, string address, string name, CancellationToken cancellationToken)
    {
        var found = await FindAsync(
            caller, Permission.ChangeMailbox, address, CollectionKinds.Calendars, name, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var calendar = found.Value.Named;
        if (!InvitationCalendar.Accepts(calendar))
        {
            return Refusal.Conflict("The calendar does not accept events", "Choose one that is not a task list.");
        }

        var all = found.Value.All;
        using var audit = caller.Audit("calendar.invitations", found.Value.User)
            .Set("name", InvitationCalendar.Of(all).Name, calendar.Name);
        await auditLog.RecordAsync(audit, cancellationToken);
        var result = await changes.ApplyAsync(calendar.Mailbox, InvitationCalendar.Choose(all, calendar));
        return result.ToRefusal();
    }

    /// <summary>Returns the calendar's secret URL for this view, and creates it if there is none.</summary>
    public async Task<Outcome<PublicationView>> PublishAsync(
        Caller caller, string address, string name, string view, CancellationToken cancellationToken)
    {
        var found = await FindAsync(
            caller, Permission.ChangeMailbox, address, CollectionKinds.Calendars, name, cancellationToken);
        if ((found.Refusal ?? CheckView(view)) is { } refusal)
        {
            return refusal;
        }

        // A member would keep the secret URL after leaving the team.
        if (!caller.Manages(found.Value!.User))
        {
            return Refusal.Forbidden("Only an administrator can publish the calendar of a shared mailbox.");
        }

        if (endpoints.WebOrigin is null)
        {
            return Refusal.Conflict(
                "There is no web listener", "Published calendars are served on Web.Bindings. Configure one first.");
        }

        var calendar = found.Value.Named;
        var isBusyOnly = view == PublicationView.Busy;
        using var audit = caller.Audit("calendar.publish", found.Value.User).Set("name", null, calendar.Name)
            .Set("view", null, view);
        await publications.AddAsync(calendar, isBusyOnly, cancellationToken);
        var published = await publications.ListAsync(calendar.Mailbox, cancellationToken);
        var made = published.FirstOrDefault(each => each.Collection == calendar.Id && each.IsBusyOnly == isBusyOnly);
        if (made is null)
        {
            return Refusal.Changed("The calendar was changed by another request");
        }

        return View(caller, found.Value.User, made);
    }

    /// <summary>A secret URL is a credential, so the help desk may revoke it too.</summary>
    public async Task<Refusal?> UnpublishAsync(
        Caller caller, string address, string name, string view, CancellationToken cancellationToken)
    {
        var found = await FindAsync(
            caller, Permission.ResetPassword, address, CollectionKinds.Calendars, name, cancellationToken);
        if ((found.Refusal ?? CheckView(view)) is { } refusal)
        {
            return refusal;
        }

        using var audit = caller.Audit("calendar.unpublish", found.Value!.User)
            .Set("name", found.Value.Named.Name, null).Set("view", view, null);
        var isBusyOnly = view == PublicationView.Busy;
        if (await publications.RemoveAsync(found.Value.Named, isBusyOnly, cancellationToken))
        {
            return null;
        }

        return new Refusal(RefusalKind.NotFound, "Not published", $"The calendar {name} has no URL for \"{view}\".");
    }

    /// <summary>Checks the permission, and finds the user and, unless the name is null, the collection.</summary>
    public Task<Outcome<CollectionTarget>> FindAsync(
        Caller caller, Permission permission, string address, string kind, string? name,
        CancellationToken cancellationToken) =>
        lookup.User(caller, permission, MemberTask.Collections, address, cancellationToken)
        .RunAsync<CollectionTarget>(async user =>
        {
            if (CollectionKinds.Parse(kind) is not { } type)
            {
                return Refusal.Invalid("The kind", "Use calendars or contacts.");
            }

            var collections = await store.ListAsync(user.Id.Mailbox, cancellationToken);
            var all = collections.RemoveAll(each => each.Kind != type);
            if (name is null)
            {
                return new CollectionTarget(user, type, all);
            }

            if (CollectionNames.CheckUnique(all, type, name) is { } ambiguous)
            {
                return ambiguous;
            }

            if (CollectionNames.Find(all, type, name) is not { } named)
            {
                return Refusal.NotFound(type.Noun(), name);
            }

            return new CollectionTarget(user, type, all) { Named = named };
        });

    private static Refusal? CheckView(string view) =>
        view is PublicationView.Full or PublicationView.Busy ? null : Refusal.Invalid("The view", "Use full or busy.");

    private CollectionView View(
        Caller caller, AccountRecord user, Collection each, IEnumerable<Publication> all) => new(
        each.Kind.Segment(), each.Name, each.DisplayName, each.IsDefault, each.Items, each.Octets, UrlOf(user, each),
        [.. all.Where(one => one.Collection == each.Id).Select(one => View(caller, user, one))]);

    private PublicationView View(Caller caller, AccountRecord user, Publication publication)
    {
        var view = publication.IsBusyOnly ? PublicationView.Busy : PublicationView.Full;
        var maySeeSecret = caller.May(Permission.ChangeMailbox) && caller.Manages(user);
        var url = maySeeSecret ? $"{endpoints.WebOrigin}{CalendarFeeds.Root}/{publication.Secret}.ics" : null;
        return new PublicationView(view, url);
    }

    private string? UrlOf(AccountRecord user, Collection collection)
    {
        if (endpoints.DavUrl is not { } root)
        {
            return null;
        }

        var home = collection.Kind == CollectionKind.Calendar ? "calendars" : "addressbooks";
        return $"{root}{home}/{PublicEndpoints.Segment(user.Address)}/{PublicEndpoints.Segment(collection.Name)}/";
    }
}
