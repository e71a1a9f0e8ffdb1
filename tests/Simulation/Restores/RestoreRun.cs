using MailCluster.Actors.Collections;
using MailCluster.Shared;
using MailCluster.Storage;
using MailCluster.Storage.History;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Simulation.Restores;

/// <summary>
/// Plays deliveries on three nodes in a seeded order, with backups, repeated restores, restarts, and failovers to a
/// standby that lags. No id may be given twice (I4), and no node may stop unless commits were lost.
/// </summary>
internal sealed class RestoreRun : TimeProvider, IDisposable
{
    public static readonly DateTimeOffset Start = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private const int Steps = 100;
    private const int Nodes = 3;

    private readonly Chance _chance;
    private readonly List<RestorableDatabase> _backups = [];
    private readonly HashSet<(string Kind, long Mailbox, long Validity, long Id)> _given = [];
    private readonly List<Member> _running = [];
    private RestorableDatabase _primary;
    private RestorableDatabase _standby;
    private DateTimeOffset _now = Start;
    private string? _history;
    private bool _isLagging;
    private bool _hasLostCommits;

    public RestoreRun(ulong seed, Database image, PlantedSql? bug)
    {
        (_chance, _primary, _standby) = (new(seed), new(image, bug), new(image, bug));
        _backups.Add(new(image, bug));
    }

    public int Restores { get; private set; }

    public int Losses { get; private set; }

    /// <summary>The trigger of the PostgreSQL schema and the check at a node's start read this.</summary>
    private bool HasFinding => _primary.Number("SELECT count(*) FROM store_rollback") > 0;

    public override DateTimeOffset GetUtcNow() => _now;

    /// <summary>Returns what went wrong, or null.</summary>
    public string? Play()
    {
        (int Weight, Action Run)[] steps =
        [
            (30, Deliver), (5, () => _running.ForEach(Check)), (4, Restart), (2, Replicate), (2, FailOver),
            (1, () => _backups.Add(_primary.Copy())), (2, Restore), (2, Accept),
        ];
        Action[] weighted = [.. steps.SelectMany(static step => Enumerable.Repeat(step.Run, step.Weight))];
        try
        {
            StartNodes();
            for (var step = 0; step < Steps; step++)
            {
                _now += _chance.Milliseconds(1, 2000);
                _chance.Of(weighted)();
            }

            return null;
        }
        catch (InvariantBrokenException broken)
        {
            return broken.Message;
        }
    }

    public void Dispose()
    {
        _primary.Dispose();
        _standby.Dispose();
        _backups.ForEach(static backup => backup.Dispose());
    }

    /// <summary>Any node may write to any mailbox, as it may after a shard has moved.</summary>
    private void Deliver()
    {
        if (HasFinding || _chance.Of(_running) is not { Health.IsRolledBack: false } node)
        {
            Require(_hasLostCommits, "a node stopped without a loss");
            return;
        }

        var mailbox = _chance.Between(1, 3);
        Give(
            "UID", mailbox,
            _primary.Number("UPDATE folder SET uid_next = uid_next + 1 WHERE mailbox = $1 RETURNING uid_next", mailbox),
            (uint)_primary.Number("SELECT uidvalidity FROM folder WHERE mailbox = $1", mailbox));
        Give("unique-id", mailbox, _primary.Number(
            "UPDATE mailbox SET last_number = max(last_number + 1, $2) WHERE id = $1 RETURNING last_number", mailbox,
            MessageNumber.After(default, _now).Value));
        Give("ETag", mailbox, _primary.Number(
            "UPDATE collection SET version = max(version, $2) + 1 WHERE mailbox = $1 RETURNING version", mailbox,
            CollectionPlan.VersionAt(_now)));
        Give("EMAILID", 0, node.NextBody++);
        node.Commits = _primary.Number(
            "UPDATE commit_token SET token = token + 1 WHERE node = $1 RETURNING token", node.Id);
        _isLagging = true;
    }

    private void Give(string kind, long mailbox, long id, long validity = 0) =>
        Require(_given.Add((kind, mailbox, validity, id)), $"{kind} given twice");

    private static void Require(bool condition, string failure)
    {
        if (!condition)
        {
            throw new InvariantBrokenException("I4", failure);
        }
    }

    private void Replicate()
    {
        _standby.Dispose();
        (_standby, _isLagging) = (_primary.Copy(), false);
    }

    private void FailOver()
    {
        if (_running.Count > 1 && _chance.OneIn(2))
        {
            // A node dies with the primary. Its last commit is a second old, so its peers have seen the token.
            _running.ForEach(Check);
            _running.Remove(_chance.Of(_running));
        }

        _primary.Dispose();
        _primary = _standby.Copy();
        (Losses, _hasLostCommits) = (Losses + (_isLagging ? 1 : 0), _hasLostCommits || _isLagging);
        _running.ForEach(Check);
        Replicate();
    }

    private void Restart()
    {
        if (_running.Count > 0)
        {
            _running.Remove(_chance.Of(_running));
        }

        StartNodes();
    }

    private void Restore()
    {
        _primary.Dispose();
        _primary = _chance.Of(_backups).Copy();
        Restores++;
        Accept();
    }

    /// <summary>It runs with an old data directory or a new one, while one node may only be paused.</summary>
    private void Accept()
    {
        _now += TimeSpan.FromSeconds(_chance.Between(60, 3000));
        var remembered = _chance.OneIn(2) ? _history : null;
        var accepted = AcceptedRestore.At(_now, remembered);
        for (long? after = 0; after is not null;)
        {
            after = SqliteSqlEngine.Completed(RestoredCounters.AdvanceAsync(_primary, accepted, after.Value));
        }

        SqliteSqlEngine.Completed(RestoredCounters.FinishAsync(_primary, accepted, remembered));
        _primary.Number("DELETE FROM store_rollback");
        (_history, _hasLostCommits) = (accepted.History, false);
        _running.Take(1).ToList().ForEach(Check);
        _running.Clear();
        StartNodes();
    }

    /// <summary>A start takes so long that the standby catches up.</summary>
    private void StartNodes()
    {
        foreach (var id in Enumerable.Range(1, Nodes).Where(id => !HasFinding && _running.All(node => node.Id != id)))
        {
            _now += TimeSpan.FromSeconds(40);
            _running.Add(new(id, this)
            {
                Commits = _primary.Number("SELECT token FROM commit_token WHERE node = $1", id),
                NextBody = _primary.Number(IdBlocks.Take, IdBlocks.Size, IdBlocks.Bodies),
            });
            Check(_running[^1]);
        }

        Replicate();
    }

    private void Check(Member node) => node.Watch.CheckAsync(_primary).GetAwaiter().GetResult();

    private sealed class Member
    {
        public Member(int id, TimeProvider time)
        {
            (Id, Health) = (id, new(time, NullLogger.Instance));
            Watch = new(Health, () => [new CommitToken(id, 0, Commits)]);
        }

        public int Id { get; }

        public Availability Health { get; }

        public RollbackWatch Watch { get; }

        public long Commits { get; set; }

        public long NextBody { get; set; }
    }
}
