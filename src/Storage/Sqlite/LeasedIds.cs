using MailCluster.Actors.Storage;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Storage.Sqlite;

/// <summary>Allocates ids from <see cref="IdBlocks"/> and asks the writer to reserve further blocks.</summary>
internal sealed class LeasedIds(string kind, long first, Func<WriterWork, bool> enqueue)
{
    private readonly IdBlocks _blocks = new(kind, first);

    /// <summary>Reserves a block. The reservation is durable when the caller's transaction commits.</summary>
    public static long Lease(Database database, string kind)
    {
        var lease = database.GetShared(IdBlocks.Take);
        lease.Bind(1, IdBlocks.Size);
        lease.Bind(2, kind);
        _ = lease.Step();
        var first = lease.Long(0);
        lease.Reset();
        if (kind == IdBlocks.Bodies)
        {
            SqliteSqlEngine.Complete(UpgradeStore.NoteBodyLeaseAsync(new SqliteQueries(database), first));
        }

        return first;
    }

    /// <exception cref="StoreUnavailableException">The ids ran out because no new block could be reserved.</exception>
    public long Next()
    {
        var id = _blocks.Next(out var mustAsk);
        if (mustAsk && !enqueue(new LeaseWork(_blocks)))
        {
            _blocks.Answered(0);
        }

        return id;
    }

    private sealed class LeaseWork(IdBlocks blocks) : WriterWork
    {
        private long _first;

        public override void Run(Database database) => _first = Lease(database, blocks.Kind);

        public override void Committed() => blocks.Answered(_first);

        public override void Failed(Exception why) => blocks.Answered(0);
    }
}
