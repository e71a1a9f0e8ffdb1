using MailCluster.Actors.Collections;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Scheduling;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Http;

/// <summary>Translates refused writes into the preconditions of RFC 4791 §5.3.2.1 and RFC 6352 §6.3.2.1.</summary>
internal static class WriteErrors
{
    /// <summary>Returns null if the write was committed.</summary>
    public static DavError? Of(CollectionResult result, DavPath target) => result.Outcome switch
    {
        CollectionOutcome.Done => null,
        CollectionOutcome.NoCollection when target.Place == PathKind.Item => DavError.NoParent,
        CollectionOutcome.NoCollection or CollectionOutcome.NoItem => DavError.NotFound,
        CollectionOutcome.ConditionFailed => DavError.Changed,
        CollectionOutcome.UidConflict => new(
            StatusCodes.Status403Forbidden, "Another item has this UID, or the item at this URL has a different one.",
            new Element(
                NameIn(target, "no-uid-conflict"),
                Element.Href(target.ToItem(result.ConflictingName ?? target.Item).Href))),
        CollectionOutcome.NameTaken => DavError.Forbidden(
            Name.Dav("resource-must-be-null"), "A collection with this name exists already."),
        CollectionOutcome.InvalidName => DavError.Forbidden(
            $"A name or UID may have at most {CollectionLimits.NameOctetsMax} bytes."),
        CollectionOutcome.Protected when target.IsContacts => DavError.Forbidden(
            "The default address book cannot be deleted or moved."),
        CollectionOutcome.Protected => DavError.Forbidden(
            Name.CalDav("default-calendar-needed"), "The default calendar and the inbox cannot be deleted or moved."),
        CollectionOutcome.TooLarge when target.Place == PathKind.Item => TooLarge(target),
        CollectionOutcome.TooLarge => Full("The properties are too large."),
        CollectionOutcome.TooMany => Full(
            $"A user may have {CollectionLimits.CollectionsMax} collections, each with {CollectionLimits.ItemsMax} "
            + "items."),
        CollectionOutcome.OverQuota when ReservedNames.Contains(target.Collection) =>
            Full("The owner's mailbox is full. The owner must delete some mail, events or contacts."),
        CollectionOutcome.OverQuota => Full("The mailbox is full. Delete some mail, events or contacts."),
        _ => DavError.Unavailable,
    };

    /// <summary>RFC 6638 §3.2.4.</summary>
    public static DavError? Of(ScheduledWrite write, DavPath target) => write switch
    {
        { Denial: { } denial } => DavError.NeedsPrivilege(target.Href, "write-content", denial),
        { Problem: { } problem } when write.ConflictingPath?.Split('/', 2) is [var calendar, var item] =>
            Of(problem, target) with
            {
                Condition = new(
                    Name.CalDav(problem.Precondition), Element.Href(target.ToCollection(calendar).ToItem(item).Href)),
            },
        { Problem: { } problem } => Of(problem, target),
        { Result: var result } => Of(result, target),
    };

    public static DavError Of(ContentProblem problem, DavPath target) =>
        DavError.Forbidden(NameIn(target, problem.Precondition), problem.Message);

    public static DavError TooLarge(DavPath target) => DavError.Forbidden(
        NameIn(target, "max-resource-size"), $"An item may have at most {CollectionLimits.ItemOctetsMax} bytes.");

    private static Name NameIn(DavPath target, string local) =>
        target.IsContacts ? Name.CardDav(local) : Name.CalDav(local);

    /// <summary>RFC 4331 §6.</summary>
    private static DavError Full(string text) =>
        new(StatusCodes.Status507InsufficientStorage, text, new Element(Name.Dav("quota-not-exceeded")));
}
