using System.Runtime.InteropServices;
using MailCluster.Shared.Sasl;

namespace MailCluster.Actors.Diagnosis;

/// <summary>The commands of one user or tenant, and the time that they took.</summary>
/// <param name="User">Null for a tenant.</param>
internal readonly record struct BusyRow(
    long Id, string? User, string Tenant, long Commands, long Failed, double Seconds)
{
    /// <summary>Adds the counts. The names are those of the other row, which may know of a rename.</summary>
    public BusyRow Plus(in BusyRow other) => other with
    {
        Commands = Commands + other.Commands, Failed = Failed + other.Failed, Seconds = Seconds + other.Seconds,
    };

    /// <summary>Adds up the rows of each id, and returns the busiest ones first.</summary>
    public static BusyRow[] Rank(IEnumerable<BusyRow> rows, bool byCommands, int count) =>
    [
        .. rows.GroupBy(static row => row.Id)
            .Select(static same => same.Aggregate(static (sum, row) => sum.Plus(row)))
            .OrderByDescending(row => byCommands ? row.Commands : row.Seconds).ThenBy(static row => row.Id)
            .Take(count),
    ];
}

/// <summary>
/// Counts the commands of this node's users and tenants for each of the last minutes. A table that is full, or whose
/// minute is over, keeps only its busiest rows. The counts of quiet users can therefore be too low.
/// </summary>
internal sealed class BusyUsers(TimeProvider time)
{
    public const int MinutesMax = 15;

    private const int RowsMax = 4096;

    /// <summary>A table keeps this many rows with the most time, and as many with the most commands.</summary>
    private const int KeptRows = 200;

    private readonly Lock _gate = new();
    private readonly Queue<Minute> _earlier = [];
    private readonly Dictionary<long, BusyRow> _users = [];
    private readonly Dictionary<long, BusyRow> _tenants = [];
    private long _minute;

    public void Add(SaslIdentity user, int commands, bool hasFailed, TimeSpan duration)
    {
        var row = new BusyRow(
            user.Account.Value, user.Address, user.TenantName, commands, hasFailed ? commands : 0,
            duration.TotalSeconds);
        lock (_gate)
        {
            AdvanceMinute();
            Add(_users, row);
            Add(_tenants, row with { Id = user.Tenant.Value, User = null });
        }
    }

    /// <summary>Returns the rows of the present minute, and of this many whole minutes before it.</summary>
    public (List<BusyRow> Users, List<BusyRow> Tenants) List(int minutes)
    {
        List<BusyRow> users = [];
        List<BusyRow> tenants = [];
        lock (_gate)
        {
            AdvanceMinute();
            foreach (var minute in _earlier.Where(minute => minute.Number >= _minute - minutes))
            {
                users.AddRange(minute.Users);
                tenants.AddRange(minute.Tenants);
            }

            users.AddRange(_users.Values);
            tenants.AddRange(_tenants.Values);
        }

        return (users, tenants);
    }

    private static void Add(Dictionary<long, BusyRow> table, in BusyRow row)
    {
        if (table.Count >= RowsMax)
        {
            foreach (var kept in TakeBusiest(table))
            {
                table.Add(kept.Id, kept);
            }
        }

        ref var sum = ref CollectionsMarshal.GetValueRefOrAddDefault(table, row.Id, out _);
        sum = sum.Plus(row);
    }

    /// <summary>Empties the table, and returns its busiest rows.</summary>
    private static BusyRow[] TakeBusiest(Dictionary<long, BusyRow> table)
    {
        var byTime = table.Values.OrderByDescending(static row => row.Seconds).Take(KeptRows);
        var byCommands = table.Values.OrderByDescending(static row => row.Commands).Take(KeptRows);
        BusyRow[] busiest = [.. byTime.UnionBy(byCommands, static row => row.Id)];
        table.Clear();
        return busiest;
    }

    private void AdvanceMinute()
    {
        var now = time.GetTimestamp() / time.TimestampFrequency / 60;
        if (now == _minute)
        {
            return;
        }

        _earlier.Enqueue(new(_minute, TakeBusiest(_users), TakeBusiest(_tenants)));
        _minute = now;
        while (_earlier.TryPeek(out var oldest) && oldest.Number < now - MinutesMax)
        {
            _earlier.Dequeue();
        }
    }

    private sealed record Minute(long Number, BusyRow[] Users, BusyRow[] Tenants);
}
