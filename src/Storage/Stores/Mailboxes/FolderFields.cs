using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>Declares folders and messages as clients see them.</summary>
internal static class FolderFields
{
    /// <summary>Declares a row of <see cref="VisibleFolder.Tables"/>.</summary>
    public static Func<ISqlRow, FolderRow> Folder(SqlFields fields, bool withCounts)
    {
        var id = fields.Number("f.id");
        var name = fields.Text("f.name");
        var uidValidity = fields.Number("f.uidvalidity");
        var uidNext = fields.Number(VisibleFolder.UidNext);
        var highestModSeq = fields.Number(VisibleFolder.HighestModSeq);
        var specialUse = fields.TextOrNull("nullif(f.special_use, '')");
        var recentFrom = fields.Number("f.recent_from");
        var counts = withCounts ? Counts(fields) : null;
        return row => new(
            new((int)id(row)), name(row), new((uint)uidValidity(row)), new((uint)uidNext(row)), new(highestModSeq(row)),
            specialUse(row), new((uint)recentFrom(row)))
        {
            Counts = counts?.Invoke(row),
        };
    }

    public static Func<ISqlRow, FolderCounts> Counts(SqlFields fields)
    {
        var messages = fields.Number(VisibleFolder.Messages);
        var unseen = fields.Number("coalesce(c.unseen, f.unseen)");
        var deleted = fields.Number("coalesce(c.deleted, f.deleted)");
        var recent = fields.Number("coalesce(c.recent, f.recent)");
        var wireOctets = fields.Number("coalesce(c.wire_octets, f.wire_octets)");
        return row => new((int)messages(row), (int)unseen(row), (int)deleted(row), (int)recent(row), wireOctets(row));
    }

    /// <summary>Declares a row of the table message, which must have the alias "m".</summary>
    public static Func<ISqlRow, FolderMessage> Message(SqlFields fields)
    {
        var number = fields.Number("m.number");
        var uid = fields.Number("m.uid");
        var modSeq = fields.Number("m.modseq");
        var body = fields.Number("m.body");
        var octets = fields.Number("m.octets");
        var wireOctets = fields.Number("m.wire_octets");
        var internalDate = fields.Number("m.internal_date");
        var traits = fields.Number("m.traits");
        var flags = fields.Number("m.flags");
        var keywords = fields.Number("m.keywords");
        var moreKeywords = fields.TextOrNull("m.more_keywords");
        return row => new(
            new(number(row)), new((uint)uid(row)), new(modSeq(row)), new(body(row)), (uint)octets(row),
            (uint)wireOctets(row), internalDate(row), (MessageTraits)traits(row), (MessageAttributes)flags(row),
            keywords(row))
        {
            MoreKeywords = moreKeywords(row),
        };
    }
}
