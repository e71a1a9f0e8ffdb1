using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Jmap.Changes;

/// <summary>The two properties of an Email that can change (RFC 8621 §4.1.1).</summary>
/// <param name="Keywords">They are in lowercase.</param>
internal sealed record EmailValues(FolderRow[] Folders, string[] Keywords)
{
    public static readonly JmapError TooManyKeywords = new(
        "tooManyKeywords",
        $"The limit is {KeywordSet.Capacity} keywords, with {FolderBook.KeywordCharactersMax} characters in all.");

    /// <summary>Some IMAP clients know these keywords only in their registered spelling.</summary>
    private static readonly string[] Spellings = ["$Forwarded", "$Junk", "$NotJunk", "$MDNSent", "$Phishing"];

    public JmapError? OverLimit => Keywords.Length > KeywordSet.Capacity ? TooManyKeywords : null;

    /// <summary>Reads "mailboxIds" and "keywords". Invalid values are recorded in the fields.</summary>
    /// <param name="defaultKeywords">They apply if the object has no "keywords".</param>
    public static EmailValues Read(
        JsonFields fields, JmapRequest request, MailAccount account, IEnumerable<string> defaultKeywords)
    {
        var mailboxIds = (fields.Set("mailboxIds") ?? []).Select(request.Resolve).Distinct();
        var folders = mailboxIds.Select(id => MailboxValues.Find(account, id)?.Row).ToArray();
        if (folders is [] || folders.Any(static folder => folder is null))
        {
            fields.Refuse("mailboxIds", "must name at least one Mailbox, and only existing ones");
        }

        var given = fields.Set("keywords");
        if (given is not null && !given.All(EmailKeywords.IsValid))
        {
            fields.Refuse("keywords", "contains an invalid keyword");
        }

        var keywords = (given ?? defaultKeywords).Select(static one => one.ToLowerInvariant()).Distinct();
        return new([.. folders.OfType<FolderRow>()], [.. keywords]);
    }

    /// <summary>Describes a stored Email for a new copy. <see cref="Add"/> supplies the flags and keywords.</summary>
    public static PutMessage MessageOf(StoredEmail email) => new(
        email.Id, email.Message.Octets, email.Message.WireOctets, email.Message.Traits,
        email.ReceivedAt.ToUnixTimeMilliseconds(), Flags: default, Keywords: []);

    /// <summary>Returns the edit that adds a message with these keywords to these folders.</summary>
    public MessageEdit Add(PutMessage message)
    {
        var withKeywords = message with { Flags = FlagsOf(Keywords), Keywords = NamesOf(Keywords) };
        return new(withKeywords, Added: Folders, Kept: [], Removed: [], Flags: null);
    }

    /// <summary>Returns the edit that gives the Email these values, or null if it has them.</summary>
    /// <remarks>An Email is stored as one copy, or row, in each of its folders.</remarks>
    public MessageEdit? Change(StoredEmail email, MailAccount account)
    {
        var wanted = Folders.Select(static folder => folder.Id).ToHashSet();
        var present = email.Folders.ToHashSet();
        ImmutableArray<EmailRow> kept = [.. email.Rows.Where(row => wanted.Contains(row.Folder))];
        var removed = email.Rows.Where(row => !wanted.Contains(row.Folder));

        // Each copy has its own flags. Only the kept copies count, or a keyword would be lost when the one copy that
        // has it is removed.
        var remaining = kept.IsEmpty ? email : new StoredEmail(email.Id, email.Thread, kept);

        // Start as if the Email were new in all its folders, and then account for the copies that it has.
        var edit = Add(MessageOf(email)) with
        {
            Added = [.. Folders.Where(folder => !present.Contains(folder.Id))],
            Kept = PlacesOf(kept, account),
            Removed = PlacesOf(removed, account),
            Flags = FlagChangeFrom(remaining.Keywords),
        };
        return edit is { Added: [], Removed: [], Flags: null } ? null : edit;
    }

    /// <summary>Returns null if the keywords are the same, or if the Email is being destroyed.</summary>
    private FlagChange? FlagChangeFrom(ImmutableArray<string> before)
    {
        var lost = before.Except(Keywords).ToArray();
        var gained = Keywords.Except(before).ToArray();
        if (Folders is [] || (lost is [] && gained is []))
        {
            return null;
        }

        return new(FlagsOf(lost), FlagsOf(gained), RemovesKeywords: false, NamesOf(lost), NamesOf(gained));
    }

    private static MessagePlace[] PlacesOf(IEnumerable<EmailRow> rows, MailAccount account) =>
        [.. rows.Select(row => new MessagePlace(account.Find(row.Folder)!.Row, row.Message.Number))];

    /// <summary>Returns the IMAP system flags among the keywords.</summary>
    private static MessageAttributes FlagsOf(string[] keywords) =>
        keywords.Aggregate(MessageAttributes.None, static (flags, one) => flags | EmailKeywords.FlagOf(one));

    /// <summary>Returns the keywords that are no system flags, as IMAP stores them.</summary>
    private static ImmutableArray<string> NamesOf(string[] keywords) =>
        [.. keywords.Where(static one => EmailKeywords.FlagOf(one) == MessageAttributes.None).Select(SpellingOf)];

    private static string SpellingOf(string keyword) =>
        Array.Find(Spellings, known => known.Equals(keyword, StringComparison.OrdinalIgnoreCase)) ?? keyword;
}
