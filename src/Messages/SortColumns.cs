using MailCluster.Shared;
using MailCluster.Shared.Imap;

namespace MailCluster.Messages;

/// <summary>
/// Keeps the sort keys of large folders, because webmail sorts the whole folder for every page. A key is far smaller
/// than a parsed header. At the limit, the folders that were sorted longest ago are dropped.
/// </summary>
internal sealed class SortColumns(long octetsMax = 64 * 1024 * 1024)
{
    /// <summary>The header cache serves smaller folders. This also bounds the number of columns.</summary>
    private const int OctetsMin = 16 * 1024;

    private readonly Lock _gate = new();
    private readonly OrderedDictionary<(MailboxId, FolderId, SortField), (SortColumn Column, long Octets)> _byAge = [];
    private long _octets;

    public SortColumn? Find(MailboxId mailbox, FolderId folder, SortField field)
    {
        lock (_gate)
        {
            return _byAge.TryGetValue((mailbox, folder, field), out var kept) ? kept.Column : null;
        }
    }

    public void Keep(MailboxId mailbox, FolderId folder, SortColumn column)
    {
        var (key, octets) = ((mailbox, folder, column.Field), column.EstimateOctets());
        if (!column.NeedsHeader || octets < OctetsMin || octets > octetsMax)
        {
            return;
        }

        lock (_gate)
        {
            _octets += octets - (_byAge.Remove(key, out var earlier) ? earlier.Octets : 0);
            _byAge.Add(key, (column, octets));
            while (_octets > octetsMax)
            {
                _octets -= _byAge.GetAt(0).Value.Octets;
                _byAge.RemoveAt(0);
            }
        }
    }
}
