using System.Collections.Immutable;
using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Outbound;

/// <summary>The queue rows that this node is sending right now. Thread-safe.</summary>
internal sealed class RowsInTransfer
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, SpoolRow> _rows = [];

    public void Add(ImmutableArray<SpoolRow> rows)
    {
        lock (_gate)
        {
            foreach (var row in rows)
            {
                _rows.TryAdd(row.Id.Value, row);
            }
        }
    }

    public void Remove(ImmutableArray<SpoolRow> rows)
    {
        lock (_gate)
        {
            foreach (var row in rows)
            {
                _rows.Remove(row.Id.Value);
            }
        }
    }

    public bool Contains(SpoolRow row)
    {
        lock (_gate)
        {
            return _rows.ContainsKey(row.Id.Value);
        }
    }

    /// <summary>Returns the rows of these shards, ordered by id.</summary>
    public List<SpoolRow> Of(IReadOnlySet<int> shards)
    {
        lock (_gate)
        {
            return [.. _rows.Values.Where(row => shards.Contains(row.Shard)).OrderBy(row => row.Id.Value)];
        }
    }
}
