namespace MailCluster.Actors.Collections;

internal static class CollectionLimits
{
    /// <summary>The size of one item. It leaves room for a card with a photo straight from a phone.</summary>
    public const int ItemOctetsMax = 10 * 1024 * 1024;

    public const int ItemsMax = 100_000;

    /// <summary>Few clients read the scheduling inbox, so a new item displaces the oldest one at this limit.</summary>
    public const int InboxItemsMax = 1000;

    /// <summary>The calendars and address books of one user.</summary>
    public const int CollectionsMax = 250;

    /// <summary>The UTF-8 size of a name or a UID. A PostgreSQL index entry holds about 2,700 bytes.</summary>
    public const int NameOctetsMax = 1024;

    /// <summary>The characters in the keys and values of one collection's properties.</summary>
    public const int PropertiesLengthMax = 64 * 1024;

    /// <summary>The same for one item. Scheduling may keep some state for each attendee.</summary>
    public const int ItemPropertiesLengthMax = 256 * 1024;

    /// <summary>A collection remembers at least this many removed names, and at most twice as many.</summary>
    public const int TombstonesKept = 2500;
}
