using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Messages;

/// <summary>
/// Implements SORT (RFC 5256 §3), with a row for each matching message and a column for each key. MailKit's sorting is
/// not used, because it compares whole subjects and addresses.
/// </summary>
internal sealed class SortTable(FolderView view, ImmutableArray<SortKey> order)
{
    private readonly Column[] _columns = [.. order.Select(key => new Column(key, view.Count))];

    /// <summary>How much of each message the keys need.</summary>
    public SearchDepth Depth => order.All(static key => key.Field is SortField.Arrival or SortField.Size)
        ? SearchDepth.View : SearchDepth.Header;

    /// <summary>Adds the row of the message with this index in the view, and returns the index.</summary>
    public int Add(int index, SearchedMessage? text)
    {
        foreach (var column in _columns)
        {
            column.Add(view[index], text);
        }

        return index;
    }

    /// <param name="indexes">The indexes that were added, in ascending order.</param>
    public ImmutableArray<int> Sort(ImmutableArray<int> indexes)
    {
        int[] rows = [.. Enumerable.Range(0, indexes.Length)];
        Array.Sort(rows, Compare);
        return ImmutableCollectionsMarshal.AsImmutableArray(Array.ConvertAll(rows, row => indexes[row]));
    }

    private int Compare(int left, int right)
    {
        foreach (var column in _columns)
        {
            if (column.Compare(left, right) is not 0 and var difference)
            {
                return difference;
            }
        }

        return left.CompareTo(right);
    }

    /// <summary>The values of one key, which are either numbers or texts.</summary>
    private sealed class Column(SortKey key, int rowsMax)
    {
        private readonly List<string> _texts = [];
        private readonly List<long>? _numbers =
            key.Field is SortField.Arrival or SortField.Date or SortField.Size ? new(rowsMax) : null;

        public void Add(FolderMessage message, SearchedMessage? text)
        {
            if (_numbers is not null)
            {
                _numbers.Add(key.Field switch
                {
                    SortField.Arrival => message.InternalDate,
                    SortField.Date => MessageOrder.SentDate(message, text!),
                    _ => message.WireOctets,
                });
                return;
            }

            _texts.Add(SortText.Of(key.Field switch
            {
                SortField.Subject => BaseSubject.Of(text!.First("Subject") ?? ""),
                SortField.DisplayFrom => text!.FirstDisplayName("From"),
                SortField.DisplayTo => text!.FirstDisplayName("To"),
                _ => text!.FirstMailbox(key.Field.ToString()),
            }));
        }

        public int Compare(int left, int right)
        {
            var difference = _numbers?[left].CompareTo(_numbers[right])
                ?? string.CompareOrdinal(_texts[left], _texts[right]);
            return key.IsReverse ? -difference : difference;
        }
    }
}
