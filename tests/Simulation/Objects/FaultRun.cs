using System.Diagnostics.Metrics;
using System.Globalization;
using System.Text;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Repair;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Simulation.Objects;

/// <summary>
/// Plays invariant I19 with the product's reader, packer, checker and repair. The bucket gives wrong answers for hours,
/// loses packs, and is replaced by outdated copies. Clients delete whatever they get. A notice is right only if no pack
/// in the bucket has the body, and it has not been readable for a day.
/// </summary>
internal sealed class FaultRun : TimeProvider, IDisposable
{
    public const string EarlyVerdict = "a notice replaced mail before its loss was confirmed";

    private const int Rounds = 40;
    private const long Mailbox = 1;

    /// <summary>The run's own record of the packs that have held each body since it was last in its row.</summary>
    private static readonly string[] PlaceLog =
    [
        "CREATE TABLE place_log (body INTEGER, name TEXT)",
        """
        CREATE TRIGGER log_place AFTER INSERT ON packed_body
        BEGIN INSERT INTO place_log SELECT NEW.body, name FROM pack WHERE id = NEW.pack; END
        """,
        """
        CREATE TRIGGER log_return AFTER UPDATE OF head ON body
        WHEN OLD.chunks < 0 AND length(NEW.head) > length(OLD.head)
        BEGIN DELETE FROM place_log WHERE body = NEW.id; END
        """,
        "INSERT INTO mailbox (id, tenant) VALUES (1, 1)",
    ];

    private static readonly TimeSpan CheckGap = FaultChecker.UnwatchedMax * 0.9;

    private readonly SortedDictionary<string, byte[]> _objects = new(StringComparer.Ordinal);
    private readonly SortedDictionary<long, Mail> _mail = [];
    private readonly List<Task> _work = [];
    private readonly ServiceProvider _meters = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly Chance _chance;
    private readonly DroppedRule _dropped;
    private readonly Interleaving _order;
    private readonly SimulatedSite _site;
    private readonly SpoiledBucket _bucket;
    private readonly BodyRows _rows;
    private readonly BodyKeys _keys;
    private readonly BucketOwnership _ownership;
    private readonly FailedReads _failedReads;
    private readonly ObjectMetrics _metrics;

    /// <summary>Two nodes check at once, as they do when the job changes hands.</summary>
    private readonly FaultChecker[] _checkers;

    private Dictionary<string, byte[]>? _copy;
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch.AddDays(1);
    private long _serial;
    private string? _failure;

    public FaultRun(ulong seed, Database empty, DroppedRule dropped)
    {
        _chance = new(seed);
        _dropped = dropped;
        _order = new(_chance.Split());
        _site = new(empty, _objects, _order, Plant);
        Array.ForEach(PlaceLog, statement => _site.Query(statement));
        _bucket = new(_site, _objects, _chance.Split());
        _rows = new(_site, isSqlite: true);
        var secrets = new SecretProtector();
        secrets.Use(DataKey.Generate(), encrypts: true);
        _keys = new(secrets);
        _ownership = new(_site, _bucket, "/live", this);
        _failedReads = new(_site, this, NullLogger.Instance);
        _metrics = new(_meters.GetRequiredService<IMeterFactory>());
        var uses = new FaultCheckDependencies(() => new(_rows, NewFrames(), _keys), IsHealthyAsync, TryRepairAsync);
        _checkers = [new(_site, uses, this, NullLogger.Instance), new(_site, uses, this, NullLogger.Instance)];
    }

    public int Spoiled => _bucket.Spoiled;

    public int TemporaryErrors { get; private set; }

    public int Notices { get; private set; }

    public int Repaired { get; private set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override DateTimeOffset GetUtcNow() => _now;

    public override long GetTimestamp() => _now.UtcTicks;

    /// <summary>Returns what went wrong, or null.</summary>
    public string? Play()
    {
        (int Weight, Action Run)[] moves =
        [
            (8, Work), (3, SpoilBodies), (1, SpoilEverything), (3, () => _copy = new(_objects)), (2, PutCopyBack),
            (1, LosePack), (2, () => Watch(_chance.Between(1, 30))),
        ];
        Action[] weighted = [.. moves.SelectMany(static move => Enumerable.Repeat(move.Run, move.Weight))];
        Finish(_ownership.RenewAsync(isReadOnly: false, default));
        for (var round = 0; round < Rounds && _failure is null; round++)
        {
            _chance.Of(weighted)();
        }

        return _failure ?? Settle();
    }

    public void Dispose()
    {
        _site.Dispose();
        _meters.Dispose();
    }

    /// <summary>In the end, every message must be readable, unless it is truly lost. Then it needs a notice.</summary>
    private string? Settle()
    {
        // The first read of each body records its fault. A missing pack is recorded once a minute.
        foreach (var body in _mail.Keys)
        {
            Finish(TryReadAsync(body));
            _now += TimeSpan.FromMinutes(1);
        }

        Watch(hours: 26);
        Finish([.. _mail.Keys.ToArray().Select(RetrieveAsync)]);
        var crash = _work.Find(static task => task.IsFaulted)?.Exception!.ToString();
        return _failure ?? crash ?? (_mail.Count == 0 ? null : "temporary errors never end");
    }

    /// <summary>Delivers mail, and lets the packer, some clients and the checkers work side by side.</summary>
    private void Work()
    {
        for (var count = _chance.Between(1, 4); count > 0; count--)
        {
            Deliver();
        }

        var read = _mail.Keys.Where(_ => _chance.OneIn(6)).ToArray();
        Finish([PackAsync(), .. read.Select(RetrieveAsync), .. _checkers.Select(CheckAsync)]);
    }

    /// <summary>The owner file stays readable, so only the day's wait protects the mail.</summary>
    private void SpoilBodies() => Spoil(_chance.OneIn(2) ? 100 : 50, hidesMarker: false, _chance.Between(0, 20));

    private void SpoilEverything() => Spoil(100, hidesMarker: true, _chance.Between(0, 40));

    private void Spoil(int percent, bool hidesMarker, int hours)
    {
        _bucket.Percent = percent;
        _bucket.HidesMarker = hidesMarker;
        Work();
        Watch(hours);
        Work();
        _bucket.Percent = 0;
        _bucket.HidesMarker = false;
        Watch(hours: 1);
    }

    private void PutCopyBack()
    {
        if (_copy is null)
        {
            return;
        }

        foreach (var name in _objects.Keys.Except(_copy.Keys).ToArray())
        {
            _objects.Remove(name);
        }
    }

    private void LosePack()
    {
        if (_site.Query("SELECT name FROM pack ORDER BY id") is [_, ..] packs)
        {
            _objects.Remove(_chance.Of(packs));
        }
    }

    private void Watch(int hours)
    {
        for (var end = _now.AddHours(hours); _now < end; _now += CheckGap)
        {
            Finish(CheckAsync(_checkers[0]));
        }

        if (_bucket.Percent > 0)
        {
            return;
        }

        foreach (var (_, mail) in _mail.Where(each => IsAtItsPlace(each.Key)))
        {
            mail.LastReadable = _now;
        }
    }

    private void Finish(params Task[] work)
    {
        _work.AddRange(work.Where(static task => !task.IsCompletedSuccessfully));
        while (!_order.IsIdle)
        {
            _order.Step();
        }
    }

    private void Deliver()
    {
        var body = ++_serial;
        var content = Encoding.ASCII.GetBytes(FormattableString.Invariant($"Subject: {body}\r\n\r\n"));
        Run("INSERT INTO body (id, octets, chunks, head) VALUES ($1, $2, 0, $3)", body, content.Length, content);
        Run("""
            INSERT INTO message (mailbox, number, folder, uid, modseq, body, octets, wire_octets, internal_date)
            VALUES ($1, $2, 1, 1, 1, $2, 1, 1, 0)
            """, Mailbox, body);
        _mail.Add(body, new(content) { LastReadable = _now });

        void Run(string sql, params object?[] values) => SqliteSqlEngine.Completed(_site.RunAsync(sql, values));
    }

    /// <summary>Small packs are continued under a new name, so outdated copies have only their earlier ones.</summary>
    private async Task PackAsync()
    {
        var writer = new PackWriter(
            _site, _bucket, _keys, NewName, new(Octets: 4096, Bodies: 40), new(_site, TimeSpan.Zero, this), this);
        var packer = new MailboxPacker(
            _rows, writer, static (_, _) => throw new NotSupportedException(), NullLogger.Instance);
        try
        {
            await packer.PackAsync(Mailbox, new ColdAge(_now.ToUnixTimeMilliseconds(), Number: 0), default);
        }
        catch (ObjectStoreException) when (_bucket.Percent > 0)
        {
            // The job would try again in its next pass.
        }

        PackName NewName()
        {
            var id = ++_serial;
            return new(id, FormattableString.Invariant($"bodies/{id}-pack-{id:x}"));
        }
    }

    /// <summary>Acts like a POP3 client that deletes what it has received.</summary>
    private async Task RetrieveAsync(long body)
    {
        var failure = await TryReadAsync(body);
        if (failure is not null && !failure.IsBodyLost())
        {
            TemporaryErrors++;
            return;
        }

        if (failure is not null)
        {
            Notices++;
            var isTooEarly = _now - _mail[body].LastReadable < FaultChecker.LostAfter;
            if (isTooEarly || IsInAnyPack(body))
            {
                _failure ??= EarlyVerdict;
            }
        }

        _mail.Remove(body);
        await _site.WriteAsync(
            async session =>
            {
                await session.RunAsync("DELETE FROM message WHERE body = $1", body);
                await PackChanges.RemoveAsync(session, [body], _now);
                return await session.RunAsync("DELETE FROM body WHERE id = $1", body);
            },
            default);
    }

    private async Task<StoreUnavailableException?> TryReadAsync(long body)
    {
        var reader = new BodyRowReader(_rows, NewFrames(), _failedReads, this, NullLogger.Instance);
        var read = new byte[100];
        try
        {
            var count = await reader.ReadAsync(body, 0, read, default);
            if (!read.AsSpan(0, count).SequenceEqual(_mail[body].Content))
            {
                _failure ??= "a client got the wrong content";
            }

            return null;
        }
        catch (StoreUnavailableException failure)
        {
            return failure;
        }
    }

    private async Task CheckAsync(FaultChecker checker)
    {
        try
        {
            var step = JobStep.More();
            while (step.IsMore)
            {
                step = await checker.CheckBatchAsync("", default);
            }
        }
        catch (StoreUnavailableException) when (_bucket.HidesMarker)
        {
            // The job would be run again.
        }
    }

    /// <summary>A reader without cached ranges, as on a node that has just started.</summary>
    private FrameReader NewFrames() => new(_rows, _keys, _bucket)
    {
        Packs = new(_bucket, _keys, new ObjectCache("/nonexistent", 0, _metrics), _metrics, new(), this),
    };

    private async Task<bool> IsHealthyAsync(CancellationToken cancellationToken) =>
        await _ownership.RenewAsync(isReadOnly: true, cancellationToken) is null
        || _dropped == DroppedRule.OnlyHealthyTimeCounts;

    private async Task<bool> TryRepairAsync(long body, CancellationToken cancellationToken)
    {
        var isRepaired = _dropped != DroppedRule.EarlierPlacesAreTried
            && await new BodyRepair(_rows, _bucket, _keys, this).TryEarlierPlacesAsync(body, cancellationToken);
        Repaired += isRepaired ? 1 : 0;
        return isRepaired;
    }

    private bool IsAtItsPlace(long body) =>
        Names($"SELECT name FROM packed_body p JOIN pack k ON k.id = p.pack WHERE p.body = {body}")
            .All(_objects.ContainsKey);

    private bool IsInAnyPack(long body) =>
        IsAtItsPlace(body) || Names($"SELECT name FROM place_log WHERE body = {body}").Any(_objects.ContainsKey);

    private string[] Names(FormattableString sql) => [.. _site.Query(sql.ToString(CultureInfo.InvariantCulture))];

    /// <summary>Returns the statement that runs in place of one of the product.</summary>
    private string Plant(string sql)
    {
        var (part, replacement) = _dropped switch
        {
            DroppedRule.AFailedReadOnlySuspects => ("WHEN $5 = 1", "WHEN $5 >= 0"),
            DroppedRule.AFaultMustLastADay => ("failed_for >= $4", "failed_for * 2 >= $4"),
            DroppedRule.ASuccessEndsTheFault => (
                "DELETE FROM body_fault WHERE body", "UPDATE body_fault SET due = due + 3600000 WHERE body"),
            _ => ("no statement has this", ""),
        };
        return sql.Replace(part, replacement, StringComparison.Ordinal);
    }

    private sealed class Mail(byte[] content)
    {
        public byte[] Content => content;

        /// <summary>When a client could last have read the message, as far as the run has looked.</summary>
        public DateTimeOffset LastReadable { get; set; }
    }
}
