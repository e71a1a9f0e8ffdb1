using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>
/// Pipelined commands "UID FETCH n (BODY.PEEK[])" for one message each, as mbsync downloads a folder. They are
/// answered together (RFC 9051 §5.5), so that their messages share reads and sends as those of one command do.
/// </summary>
/// <param name="Tags">One for each of <paramref name="Uids"/>.</param>
/// <param name="Uids">Ascending.</param>
/// <param name="FollowingOctets">Octets of the commands behind the first, with their CRLFs.</param>
internal sealed record FetchRun(
    FetchPlan Plan, ImmutableArray<string> Tags, ImmutableArray<Uid> Uids, int FollowingOctets)
{
    private const int CommandsMost = 64;

    /// <summary>Octets of a run's messages: a client keeps each until its tagged reply comes, after the last.</summary>
    private const long OctetsMost = 2 * 1024 * 1024;

    /// <summary>Null: fewer than two such commands stand here, with the same items and for ascending UIDs.</summary>
    /// <param name="line">Without CRLF.</param>
    /// <param name="following">Input behind the line; it may end anywhere.</param>
    /// <param name="lineOctetsMax">Limit of a line with its CRLF.</param>
    public static FetchRun? Read(
        ReadOnlySpan<byte> line, ReadOnlySpan<byte> following, FolderView view, int lineOctetsMax)
    {
        if (!TryReadCommand(line, view, out var tag, out var place, out var items) || PlanOf(items) is not { } plan)
        {
            return null;
        }

        List<string> tags = [tag];
        List<int> places = [place];
        var rest = following;
        long octets = view[place].Octets;
        while (tags.Count < CommandsMost && rest.IndexOf("\r\n"u8) is >= 0 and var end && end + 2 <= lineOctetsMax
            && TryReadCommand(rest[..end], view, out tag, out place, out var next) && next.SequenceEqual(items)
            && place > places[^1] && (octets += view[place].Octets) <= OctetsMost)
        {
            tags.Add(tag);
            places.Add(place);
            rest = rest[(end + 2)..];
        }

        return tags.Count < 2 ? null
            : new(plan, [.. tags], [.. places.Select(each => view[each].Uid)], following.Length - rest.Length);
    }

    private static bool TryReadCommand(
        ReadOnlySpan<byte> line, FolderView view, out string tag, out int place, out ReadOnlySpan<byte> items)
    {
        place = -1;
        items = [];
        if (!ImapCommandText.TryReadTag(line, out tag, out var command))
        {
            return false;
        }

        var arguments = new ImapArguments(command);
        if (arguments.TryTakeWord("UID"u8) && arguments.TryTakeSpace() && arguments.TryTakeWord("FETCH"u8)
            && arguments.TryTakeSpace() && !arguments.IsNext((byte)'0') && arguments.TryTakeNumber(out var uid)
            && arguments.TryTakeSpace())
        {
            place = view.IndexOf(new(uid));
            items = arguments.Rest;
        }

        return place >= 0;
    }

    /// <summary>Null: the items are not of a download, or they change the mailbox or the session.</summary>
    private static FetchPlan? PlanOf(ReadOnlySpan<byte> items)
    {
        var arguments = new ImapArguments(items);
        var reader = new FetchReader();
        return reader.TryRead(ref arguments, sectionsMost: 1) && arguments.IsAtEnd
            && reader.Plan(isUid: true) is { IsDownload: true, SetsSeen: false, ChangedSince: null } plan
            && !plan.WithRemoved && (plan.Items & FetchItems.ModSeq) == 0
            ? plan : null;
    }
}
