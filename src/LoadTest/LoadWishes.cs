using MailCluster.LoadTest.Chaos;
using MailCluster.LoadTest.Ledgers;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest;

/// <summary>The options of a load run.</summary>
public sealed record LoadWishes
{
    public required Scenario Scenario { get; init; }

    /// <summary>The ledger file to create. It must not exist yet.</summary>
    public required string LedgerPath { get; init; }

    /// <summary>The admin API token. Without it, users cannot be created and the queue is not checked.</summary>
    public string? AdminToken { get; init; }

    /// <summary>One ready file per target, in order. They give the nodes' addresses, also after a restart.</summary>
    public IReadOnlyList<string> ReadyFiles { get; init; } = [];

    public ChaosPlan Chaos { get; init; } = new([]);

    /// <summary>
    /// A shell command that restarts a killed node. It gets NODE (from 1) and READY_FILE as variables.
    /// </summary>
    public string? Restart { get; init; }

    /// <summary>A command that disconnects or reconnects a node, given its ready file and "cut" or "heal".</summary>
    public string? Partition { get; init; }

    /// <summary>How long operations may continue after the last arrival.</summary>
    public TimeSpan Grace { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>
    /// The control groups of the server processes. If given, CPU time and memory are read from them instead of from
    /// /metrics.
    /// </summary>
    public IReadOnlyList<string> Groups { get; init; } = [];

    /// <summary>How long the check waits for missing messages after the last one has been delivered.</summary>
    public TimeSpan Settling { get; init; } = TimeSpan.FromSeconds(30);

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Receives each per-second sample, on the event loop's thread.</summary>
    public Action<RunSecond>? Second { get; init; }

    /// <summary>Receives descriptions of other events, such as users being created or nodes being killed.</summary>
    public Action<string>? Happened { get; init; }
}

/// <summary>The results of a load run.</summary>
public sealed record LoadResult
{
    public required Scenario Scenario { get; init; }

    public required string Run { get; init; }

    public required string LedgerPath { get; init; }

    public required IReadOnlyList<OperationTotal> Operations { get; init; }

    public required IReadOnlyList<ReasonCount> Reasons { get; init; }

    public required IReadOnlyList<RunSecond> Seconds { get; init; }

    public required IReadOnlyList<(double At, string Text)> Happenings { get; init; }

    /// <summary>The first IMAP responses that were inconsistent with earlier ones.</summary>
    public IReadOnlyList<string> Contradictions { get; init; } = [];

    /// <summary>Describes any limits of the generator itself that reduced the load.</summary>
    public required IReadOnlyList<string> Bottlenecks { get; init; }

    /// <summary>The CPU time of all servers, from the first arrival until they were idle; NaN if unknown.</summary>
    public double ServerCpuSeconds { get; init; } = double.NaN;

    /// <summary>
    /// The time from the end of the last operation until the servers were idle. It is measured only with control
    /// groups.
    /// </summary>
    public TimeSpan Rest { get; init; }

    /// <summary>Null if the ledger check was skipped.</summary>
    public LedgerVerdict? Verdict { get; init; }
}

/// <param name="LeftOver">Operations that had neither completed nor failed when the run ended.</param>
public sealed record OperationTotal(
    string Client, ClientKind Kind, long Arrived, long Done, long Failed, long NotBegun, long LeftOver, long Octets,
    LatencyHistogram Latency);
