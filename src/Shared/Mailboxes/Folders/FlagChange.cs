using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>
/// A change to a message's flags, expressed as a difference: <paramref name="Removed"/> is cleared and then
/// <paramref name="Added"/> is set. Two clients that change different flags therefore do not overwrite each other.
/// </summary>
/// <param name="RemovesKeywords">Removes all keywords, and not only the listed ones.</param>
public sealed record FlagChange(
    MessageAttributes Removed,
    MessageAttributes Added,
    bool RemovesKeywords,
    ImmutableArray<string> KeywordsRemoved,
    ImmutableArray<string> KeywordsAdded)
{
    public const MessageAttributes All = MessageAttributes.Seen | MessageAttributes.Answered
        | MessageAttributes.Flagged | MessageAttributes.Deleted | MessageAttributes.Draft;

    public MessageAttributes Of(MessageAttributes flags) => (flags & ~Removed) | Added;

    /// <summary>Resolves the removed and the added keywords against the mailbox's keyword names.</summary>
    internal (KeywordSet Removed, KeywordSet Added) KeywordsIn(ImmutableArray<string> names) => (
        RemovesKeywords ? KeywordSet.All : KeywordSet.Find(names, KeywordsRemoved),
        KeywordSet.Find(names, KeywordsAdded));

    /// <param name="bits">Returns a keyword's bit, or 0 if no message has the keyword yet.</param>
    public long Of(long keywords, Func<string, long> bits)
    {
        foreach (var name in KeywordsRemoved)
        {
            keywords &= ~bits(name);
        }

        keywords = RemovesKeywords ? 0 : keywords;
        foreach (var name in KeywordsAdded)
        {
            keywords |= bits(name);
        }

        return keywords;
    }
}
