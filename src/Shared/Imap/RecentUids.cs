using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>The messages that are \Recent in one session: those that it saw first (RFC 3501 §2.3.2).</summary>
/// <param name="from">No message below this UID is recent.</param>
public sealed class RecentUids(Uid from)
{
    /// <summary>At this limit the last range is extended, so a message counts as recent when in doubt.</summary>
    private const int RangesMax = 256;

    // The ascending boundaries of the ranges: an inclusive start and an exclusive end for each.
    private readonly List<uint> _edges = [];

    public bool Contains(Uid uid)
    {
        if (_edges.Count == 0 || uid.Value < _edges[0])
        {
            return false;
        }

        var at = _edges.BinarySearch(uid.Value);
        return (at < 0 ? ~at : at + 1) % 2 == 1;
    }

    public int CountIn(FolderView view)
    {
        var count = 0;
        for (var i = 0; i < _edges.Count; i += 2)
        {
            count += view.FirstFrom(new Uid(_edges[i + 1])) - view.FirstFrom(new Uid(_edges[i]));
        }

        return count;
    }

    /// <param name="end">The UID after the last one in the range.</param>
    public void Add(Uid first, Uid end)
    {
        var start = Math.Max(first.Value, _edges.Count == 0 ? from.Value : _edges[^1]);
        if (start >= end.Value)
        {
            return;
        }

        if (_edges.Count > 0 && (_edges[^1] == start || _edges.Count == 2 * RangesMax))
        {
            _edges[^1] = end.Value;
        }
        else
        {
            _edges.AddRange(start, end.Value);
        }
    }
}
