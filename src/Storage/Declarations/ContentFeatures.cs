using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts.References;
using static MailCluster.Storage.Declarations.DeclaredColumn;
using static MailCluster.Storage.Declarations.DeclaredTable;

namespace MailCluster.Storage.Declarations;

/// <summary>Declares mail, calendars and contacts, and the records of what happened to them.</summary>
internal static class ContentFeatures
{
    private const string Mail = "mail/";
    private const string Collections = "collections/";
    private const string Rebuilt = "the index is built again from the messages";
    private const string ForCaches = "it only tells the nodes' caches which folders have changed";
    private const string SyncState = "clients synchronize again";
    private const string ReaderSettings = "they belong to URLs that exist only on this server";

    /// <summary>A segment is deleted after its parts, so that none is left behind.</summary>
    public static readonly Feature TextIndex = new(
        "full-text index",
        OfUser("indexed_text", "body").Transient(Rebuilt),
        OfUser("text_part", "id").Transient(Rebuilt),
        OfUser("text_segment", "id").Transient(Rebuilt));

    public static readonly Feature Folders = new(
        "folders",
        OfUser("unfinished_copy", "mailbox").Transient("it describes a running command"),
        OfUser("folder", "id").InFiles(
            Mail,
            "id name uidvalidity uid_next highest_modseq last_number subscribed octets oldest special_use recent_from "
            + "messages unseen deleted recent wire_octets own_uids_from"),
        OfUser("folder_change", null).Transient(ForCaches),
        OfUser("tree_change", null).Transient(ForCaches),
        OfUser("removed_folder", "id").Transient("it only names the folders of removed mail"),
        OfUser("mailbox", "id", owner: "id").Transient("it holds counters"))
    {
        Conversion = Conversions.Content,
    };

    public static readonly Feature[] All =
    [
        new(
            "mail",
            OfUser("message", "number").InFiles(
                Mail,
                "number folder uid modseq body octets wire_octets traits flags internal_date foreign_unique_id "
                + "removed keywords changed former_keywords more_keywords"),
            OfUser("tombstone", "modseq").Transient(SyncState),
            OfUser("pack_position", "mailbox").Transient("each store packs its own mail"),
            OfUser("import_mark", "source").Transient("each import writes its own"),
            OfUser("foreign_unique_id", "unique_id").Transient("it is an index of the messages"),
            OfUser("subscription", "name").InFiles(Mail, "name"),
            OfUser("keyword", "id").InFiles(Mail, "id name"),
            OfUser("more_keyword", "id").InFiles(Mail, "id name"))
        {
            Conversion = Conversions.Content,
        },

        new(
            "import of old mail",
            OfUser("old_mail_import", "mailbox").Transient("its password must not leave this server"))
        {
            Conversion = Conversions.OldMail,
        },

        new("notices of lost messages", OfUser("served_notice", "number").Transient("it names this server's bodies")),

        // These rows are erased before the full-text index, so an erasure waits for a running expiry.
        new("cache expiry", OfUser("folder_use", "folder").Transient("it records the use of this server's caches")),
        TextIndex,
        new(
            "JMAP index",
            OfUser("email_index", "mailbox").Transient(Rebuilt),
            OfUser("email_row", "uid").Transient(Rebuilt),
            OfUser("thread_link", "thread").Transient(Rebuilt)),
        new(
            "IMAP metadata",
            OfUser("annotation", "folder").Copied(
                Authority.Tenant, Text("name", Annotation.NameLengthMax).Key(), Text("folder", 4000).Key(),
                Bytes("value", 0, Annotation.ValueOctetsMax))
                with { RowsMax = Annotation.CountMax + FolderBook.FoldersMost, Import = ImportScope.AnyOwner })
        {
            Conversion = Conversions.Content,
        },
        new(
            "published calendars",
            OfUser("published_calendar", "collection").Copied(
                Authority.Trusted,

                // The default calendar has the id 1, and no row until it is changed.
                Link(
                    "collection",
                    "coalesce((SELECT c.name FROM collection c WHERE c.mailbox = $1 "
                    + "AND c.id = published_calendar.collection), CASE WHEN collection = 1 THEN 'default' ELSE '' END)",
                    "SELECT id FROM collection WHERE mailbox = $1 AND kind = 1 AND name = $2 "
                    + "UNION SELECT 1 WHERE $2 = 'default'"),
                Flag("is_busy_only").Key(), Bytes("digest", 32, 32).Secret(), Encrypted(SecretColumns.CalendarUrl),
                Time("created")) with
            {
                NotRestoredBecause = "the URL may have been revoked since the backup",
                Import = ImportScope.Right,
            })
        {
            Conversion = Conversions.Published,
        },
        new(
            "calendars and contacts",
            OfUser("collection_item", "collection").InFiles(
                Collections,
                "collection name version uid component is_long starts ends schedule_tag modified octets properties "
                + "data"),
            OfUser("collection_tombstone", "collection").Transient(SyncState),
            OfUser("collection", "id").InFiles(
                Collections, "id kind name version floor items octets tombstones properties"))
        {
            Conversion = Conversions.Content,
            References = [UserReferences.Meetings],
        },
        new(
            "readers' settings for shared calendars and address books",
            OfUser("collection_view", "mailbox", owner: "account").Transient(ReaderSettings),
            OfUser("collection_view", "collection").Transient(ReaderSettings)),
        new(
            "tenant address book",
            OwnRow(OwnerKind.Tenant, Authority.Tenant, Flag("address_book").Or(1)),
            new DeclaredTable("tenant_book_change", OwnerKind.Tenant, "tenant", "version").Transient(SyncState)),
        new("JMAP uploads", OfUser("upload", "expires").Transient("they expire within hours"))
        {
            Conversion = Conversions.OfMailbox,
        },
        new("queued mail", OfUser("spool", null).LeftOut("this server still delivers or bounces it"))
        {
            Conversion = Conversion.Unaffected("mail that was accepted is still delivered"),
            References = [QueueReferences.Outbound],
        },

        // An entry is deleted with its spool row when it expires. Erasing its user makes it expire.
        new(
            "quarantined mail",
            OfUser("quarantine", null).LeftOut("release what is wanted before the export")
                with { IsNamedByMove = true })
        {
            Conversion = Conversions.Content,
        },
        new(
            "removed users and mail",
            new DeclaredTable("removed_domain", OwnerKind.Domain, "id", null)
                .LeftOut("restore what is wanted before the export")),

        // Past traffic still counts in the totals of its tenant, and the logs outlive what they describe.
        new("traffic statistics", OfUser("traffic", null).LeftOut("they count the use of this server"))
        {
            Conversion = Conversions.History,
        },
        new("audit log", OfUser("audit", null, owner: "account").LeftOut("it records the changes on this server"))
        {
            Conversion = Conversions.History,
        },
        new(
            "message trace",
            OfDomain("former_name", "name").Transient("it records the renames on this server"),
            new DeclaredTable("trace_block", OwnerKind.Domain, "keys", null)
                .LeftOut("it records the deliveries of this server"))
        {
            References = [FormerNames.Use],
        },
    ];
}
