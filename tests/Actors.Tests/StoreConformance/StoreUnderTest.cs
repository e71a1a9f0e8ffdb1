using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.ObjectStorage;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Creates stores of one engine. The suites use the engine only through this interface.</summary>
public interface IStoreEngine : IDisposable
{
    /// <summary>Opens this engine's database, creating it on the first call.</summary>
    Task<IMailStore> OpenAsync(TimeProvider time);

    /// <summary>Simulates a power loss. The next open sees what would have survived.</summary>
    void Crash();

    /// <summary>Gives the closed store the schema from before the named migration, with the same data.</summary>
    Task RewindAsync(string migration);

    /// <summary>The bytes that the engine has allocated outside the managed heap.</summary>
    long NativeOctets { get; }

    /// <summary>
    /// Returns the cost of a statement in rows or engine steps. Unlike a timing, it does not depend on machine load.
    /// </summary>
    /// <param name="values">The parameter values, each a long or a string.</param>
    Task<long> CostAsync(string sql, params object[] values);

    /// <summary>A query that lists every column of the schema as "table.column".</summary>
    string ColumnsQuery { get; }

    /// <summary>Runs one statement directly in the database. Returns the first column of each row, as text.</summary>
    Task<string[]> QueryAsync(string sql);

    /// <summary>Deletes expired data and returns the number of bodies deleted.</summary>
    Task<int> SweepAsync(IMailStore store);
}

/// <summary>A clock that tests advance manually.</summary>
public sealed class MovedTime : TimeProvider
{
    private TimeSpan _by;

    /// <summary>Called whenever the store reads the clock.</summary>
    public Action? Read { get; set; }

    public override DateTimeOffset GetUtcNow()
    {
        Read?.Invoke();
        return System.GetUtcNow() + _by;
    }

    public void Move(TimeSpan by) => _by += by;
}

/// <summary>Creates meters that have no listener.</summary>
public sealed class QuietMeters : IMeterFactory
{
    private readonly List<Meter> _meters = [];

    public Meter Create(MeterOptions options)
    {
        var meter = new Meter(options);
        _meters.Add(meter);
        return meter;
    }

    public bool Owns(Meter meter) => _meters.Contains(meter);

    public void Dispose() => _meters.ForEach(meter => meter.Dispose());
}

/// <summary>One-line helpers for the store operations that a mailbox actor performs.</summary>
public static class StoreSteps
{
    public static readonly DateTimeOffset Received = new(2026, 2, 3, 4, 5, 6, TimeSpan.Zero);

    public static async Task<MailboxId> AddUserAsync(this IMailStore store, string localPart = "alice",
        string domain = "example.test")
    {
        await store.Directory.AddDomainAsync("demo", domain, CancellationToken.None);
        await store.Directory.AddAccountsAsync(domain, [(localPart, null)], CancellationToken.None);
        return (await store.Directory.FindAccountAsync(localPart, domain, CancellationToken.None))!.Id.Mailbox;
    }

    internal static ISqlEngine SqlEngine(this IMailStore store) => ((SealedBodyStore)store.Bodies).Rows.Engine;

    public static StoreOperation.InsertBody Body(this IMailStore store, string text)
    {
        var octets = Encoding.ASCII.GetBytes(text);
        return new StoreOperation.InsertBody(store.Bodies.NextId(), octets, octets.Length, 0);
    }

    public static StoreOperation.InsertMessage Message(
        MailboxId mailbox, long number, StoreOperation.InsertBody body, uint? uid = null, long? modSeq = null) => new(
            mailbox,
            FolderId.Inbox,
            new MessageNumber(number),
            new Uid(uid ?? (uint)number),
            new ModSeq(modSeq ?? number + 1),
            body.Body,
            (uint)body.Octets,
            (uint)body.Octets + 1,
            Received);

    public static StoreOperation.DeleteMessages Removal(MailboxId mailbox, long modSeq, params long[] numbers) => new(
        mailbox, FolderId.Inbox, [.. numbers.Select(number => new MessageNumber(number))], new ModSeq(modSeq));

    /// <summary>Creates an outbound spool row that is due at the time it was received.</summary>
    public static SpoolRow Remote(
        this IMailStore store, QueueKey queue, StoreOperation.InsertBody body, SpoolMarks marks = SpoolMarks.None) =>
        new(
            store.Spool.NextId(), default, body.Body, (uint)body.Octets, (uint)body.Octets + 1,
            new("alice@example.test", "bob@" + queue.Domain, SmtpBodyKind.EightBitMime, true, "alice@example.test"),
            Received, 0, Received, null)
        {
            Remote = new RemoteCopy(queue, marks),
        };

    public static async Task<CommitOutcome> CommitAsync(this IMailStore store, params StoreOperation[] operations)
    {
        var unit = new CommitUnit(1);
        _ = unit.Contribute(store.Committer, null, operations);
        return await unit.Completion;
    }

    public static async Task<StoreOperation.InsertBody> DeliverAsync(
        this IMailStore store, MailboxId mailbox, long number, string text = "Subject: x\r\n\r\nhello\r\n",
        uint? uid = null, long? modSeq = null)
    {
        var body = store.Body(text);
        Assert.Equal(
            CommitOutcome.Committed, await store.CommitAsync(body, Message(mailbox, number, body, uid, modSeq)));
        return body;
    }

    public static async Task<ImmutableArray<MessageEntry>> InboxAsync(this IMailStore store, MailboxId mailbox) =>
        (await store.Mailboxes.LoadAsync(mailbox, CancellationToken.None))!.Inbox;

    public static async Task<long[]> NumbersAsync(this IMailStore store, MailboxId mailbox) =>
        [.. (await store.InboxAsync(mailbox)).Select(entry => entry.Number.Value)];

    public static async Task<string> TextAsync(this IMailStore store, BodyId body)
    {
        var buffer = new byte[4096];
        var read = await store.Bodies.ReadAsync(body, 0, buffer, CancellationToken.None);
        return Encoding.ASCII.GetString(buffer, 0, read);
    }
}
