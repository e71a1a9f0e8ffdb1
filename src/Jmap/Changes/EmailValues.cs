using System.Collections.Immutable;
using MailCluster.Actors.Sharing;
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

    /// <param name="keywords">Applies if the object has no keywords.</param>
    public static EmailValues Read(
        JsonFields fields, JmapRequest request, MailAccount account, IEnumerable<string> keywords)
    {
        var folders = (fields.Set("mailboxIds") ?? []).Select(request.Resolve).Distinct()
            .Select(id => Ids.Folder(id) is { } folder ? account.Find(folder)?.Row : null).ToArray();
        if (folders is [] || folders.Any(static folder => folder is null))
        {
            fields.Refuse("mailboxIds", "must name at least one Mailbox, and only existing ones");
        }

        var given = fields.Set("keywords");
        if (given?.All(EmailKeywords.IsValid) == false)
        {
            fields.Refuse("keywords", "contains an invalid keyword");
        }

        return new(
            [.. folders.OfType<FolderRow>()],
            [.. (given ?? keywords).Select(static one => one.ToLowerInvariant()).Distinct()]);
    }

    public static PutMessage MessageOf(StoredEmail email) => new(
        email.Id, email.Message.Octets, email.Message.WireOctets, email.Message.Traits,
        email.ReceivedAt.ToUnixTimeMilliseconds(), default, []);

    public MessageEdit Add(PutMessage message) =>
        new(message with { Flags = FlagsOf(Keywords), Keywords = NamesOf(Keywords) }, Folders, [], [], null);

    /// <summary>Returns the edit that gives the Email these values, or null if it has them.</summary>
    public MessageEdit? Change(StoredEmail email, MailAccount account)
    {
        var (wanted, present) = (Folders.Select(static folder => folder.Id).ToHashSet(), email.Folders.ToHashSet());
        var stays = email.Rows.ToLookup(row => wanted.Contains(row.Folder));

        // Each copy has its own flags. A keyword must not leave the Email together with the only copy that had it.
        var before = (stays[true].Any() ? new StoredEmail(email.Id, email.Thread, [.. stays[true]]) : email).Keywords;
        var (lost, gained) = (before.Except(Keywords).ToArray(), Keywords.Except(before).ToArray());
        var edit = Add(MessageOf(email)) with
        {
            Added = [.. Folders.Where(folder => !present.Contains(folder.Id))],
            Kept = PlacesOf(stays[true]),
            Removed = PlacesOf(stays[false]),
            Flags = Folders is [] || lost.Length + gained.Length == 0 ? null
                : new(FlagsOf(lost), FlagsOf(gained), RemovesKeywords: false, NamesOf(lost), NamesOf(gained)),
        };
        return edit is { Added: [], Removed: [], Flags: null } ? null : edit;

        MessagePlace[] PlacesOf(IEnumerable<EmailRow> rows) =>
            [.. rows.Select(row => new MessagePlace(account.Find(row.Folder)!.Row, row.Message.Number))];
    }

    private static MessageAttributes FlagsOf(string[] keywords) =>
        keywords.Aggregate(MessageAttributes.None, static (flags, one) => flags | EmailKeywords.FlagOf(one));

    private static ImmutableArray<string> NamesOf(string[] keywords) =>
    [
        .. keywords.Where(static one => EmailKeywords.FlagOf(one) == 0).Select(static one =>
            Array.Find(Spellings, known => known.Equals(one, StringComparison.OrdinalIgnoreCase)) ?? one),
    ];
}
