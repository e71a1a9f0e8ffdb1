using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Notices;

/// <summary>Bounds the notices of one change. Too many accounts become their domains, or else everything.</summary>
internal static class NoticeSet
{
    /// <summary>A batch of a directory sync stays below it, also with two addresses for each user.</summary>
    public const int NoticesMax = 2500;

    public static ImmutableArray<Notice> Reduce(IReadOnlyCollection<Notice> notices)
    {
        if (notices.Count <= NoticesMax)
        {
            return [.. notices];
        }

        ImmutableArray<Notice> wider = [.. notices.Select(Widen).Distinct()];
        return wider.Length <= NoticesMax ? wider : [Notice.Everything];
    }

    private static Notice Widen(Notice notice) => notice is { Kind: NoticeKind.Account, Domain: not "" }
        ? new(NoticeKind.Domain, 0, notice.Domain, notice.Topics | Topics.Directory)
        : notice;
}
