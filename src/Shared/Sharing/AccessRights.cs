namespace MailCluster.Shared.Sharing;

/// <summary>
/// What somebody may do in another user's mailbox. These are the rights of RFC 4314 §2.1, which also serve for
/// calendars and address books, and the right to send. The numbers are stored.
/// </summary>
[Flags]
internal enum AccessRights
{
    None = 0,

    /// <summary>"l": the folder or collection is listed. In a calendar, this alone shows only the busy times.</summary>
    Lookup = 1,

    /// <summary>"r": select, fetch, search and copy from the folder.</summary>
    Read = 2,

    /// <summary>"s": set and clear \Seen.</summary>
    Seen = 4,

    /// <summary>"w": set and clear keywords, and flags other than \Seen and \Deleted.</summary>
    Write = 8,

    /// <summary>"i": append and copy into the folder.</summary>
    Insert = 16,

    /// <summary>"p": it is stored and reported, but has no effect, because folders have no addresses.</summary>
    Post = 32,

    /// <summary>"k": create folders below this one.</summary>
    CreateFolder = 64,

    /// <summary>"x": delete or rename the folder.</summary>
    DeleteFolder = 128,

    /// <summary>"t": set and clear \Deleted.</summary>
    DeleteMessages = 256,

    /// <summary>"e": expunge.</summary>
    Expunge = 512,

    /// <summary>"a": read and change the rights on the folder.</summary>
    Administer = 1024,

    /// <summary>Send mail under the addresses of a shared mailbox. Only a membership has this right.</summary>
    SendAs = 2048,

    /// <summary>The level "read". A reader leaves \Seen alone, because all users of a folder share it.</summary>
    Reader = Lookup | Read,

    /// <summary>The level "write" on a folder, a calendar or an address book.</summary>
    Writer = Reader | Seen | Write | Insert | Post | DeleteMessages | Expunge,

    /// <summary>The level "write" of a member of a shared mailbox, who also manages its folders.</summary>
    Member = Writer | CreateFolder | DeleteFolder,

    /// <summary>All rights of RFC 4314, which the owner always has.</summary>
    Owner = Member | Administer,
}

internal static class AccessRightsExtensions
{
    public static bool Has(this AccessRights rights, AccessRights all) => (rights & all) == all;

    public static bool HasAny(this AccessRights rights, AccessRights any) => (rights & any) != 0;
}

/// <summary>Removes some rights and then adds others.</summary>
internal readonly record struct RightsChange(AccessRights Removed, AccessRights Added)
{
    public static RightsChange To(AccessRights rights) => new(~AccessRights.None, rights);

    public AccessRights Of(AccessRights rights) => (rights & ~Removed) | Added;
}
