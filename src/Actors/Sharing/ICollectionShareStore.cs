using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Shared;

namespace MailCluster.Actors.Sharing;

/// <summary>One grant that covers a collection, with that collection and the reader's own settings for it.</summary>
/// <param name="IsDirect">The grant names this reader and this collection, not a group or the whole mailbox.</param>
/// <param name="IsHidden">The reader has deleted the collection from the own home.</param>
/// <param name="OwnProperties">The properties that the reader has set, such as the color.</param>
/// <param name="WasPersonal">The mailbox was a person's before it became a shared one.</param>
internal sealed record CollectionGrant(
    ReceivedShare Share, string? OwnerName, bool IsDirect, Collection Collection, bool IsHidden,
    ImmutableDictionary<string, string> OwnProperties, bool WasPersonal);

/// <summary>The queries of <see cref="CollectionAccess"/>. Nothing is cached.</summary>
internal interface ICollectionShareStore
{
    /// <summary>Reads the grants that cover calendars, or those that cover address books, with one query.</summary>
    /// <param name="only">Null for all collections.</param>
    ValueTask<ImmutableArray<CollectionGrant>> ListAsync(
        AccountId reader, CollectionKind kind, (MailboxId Owner, long Collection)? only);

    /// <summary>Returns false, and changes nothing, if the reader's properties would be too large.</summary>
    /// <param name="changes">A null value removes the property.</param>
    ValueTask<bool> SetPropertiesAsync(
        AccountId reader, Collection collection, ImmutableDictionary<string, string?> changes);

    ValueTask HideAsync(AccountId reader, Collection collection);

    /// <summary>Returns whether this is a shared mailbox that was a person's before.</summary>
    ValueTask<bool> WasPersonalAsync(MailboxId mailbox);
}
