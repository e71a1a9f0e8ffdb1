using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>
/// What STORE does to the flags of a message, said without knowing them: what <paramref name="Removed"/> names goes,
/// then what <paramref name="Added"/> names comes. So two clients that change different flags both get their way.
/// </summary>
/// <param name="RemovesKeywords">All of them, and not only those named.</param>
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

    /// <summary>Returns the keywords that are removed and those that are added, of the mailbox's names.</summary>
    internal (KeywordSet Removed, KeywordSet Added) KeywordsIn(ImmutableArray<string> names) => (
        RemovesKeywords ? KeywordSet.All : KeywordSet.Find(names, KeywordsRemoved),
        KeywordSet.Find(names, KeywordsAdded));

    /// <param name="bits">Gives the bit of a keyword; 0: no message has it yet.</param>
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
