using System.Collections.Immutable;
using System.Net;
using System.Text.Json.Serialization;

namespace MailCluster.LoadTest.Scenarios;

/// <summary>
/// Defines a load run. <see cref="ScenarioFile"/> parses it, and <see cref="ScenarioText"/> describes it.
/// </summary>
public sealed record Scenario
{
    public required string Name { get; init; }

    public string About { get; init; } = "";

    public required TimeSpan Duration { get; init; }

    /// <summary>The same seed gives the same arrivals, sizes and users.</summary>
    public int Seed { get; init; } = 1;

    /// <summary>False skips the ledger check, for a server that discards mail.</summary>
    public bool Checks { get; init; } = true;

    /// <summary>True if clients avoid targets that are down or not ready, as with a load balancer.</summary>
    public bool FailsOver { get; init; }

    /// <summary>Arrivals are skipped while this many operations are in progress; 0 means no limit.</summary>
    public int Concurrency { get; init; }

    public required ImmutableArray<Target> Targets { get; init; }

    public required UserPlan Users { get; init; }

    public required SourcePlan Sources { get; init; }

    public required SizePlan Sizes { get; init; }

    public required ImmutableArray<ClientPlan> Clients { get; init; }

    [JsonInclude]
    internal ImmutableArray<Threshold> Thresholds { get; init; } = [];

    /// <summary>True if the run ends with the first step that fails a threshold.</summary>
    [JsonInclude]
    internal bool FindsCapacity { get; init; }
}

/// <summary>The endpoints of one node. An endpoint is null if the node does not offer that service.</summary>
public sealed record Target
{
    public IPEndPoint? Smtp { get; init; }

    public IPEndPoint? Submission { get; init; }

    public IPEndPoint? Submissions { get; init; }

    public IPEndPoint? Pop3 { get; init; }

    public IPEndPoint? Pop3s { get; init; }

    public IPEndPoint? Imap { get; init; }

    public IPEndPoint? Imaps { get; init; }

    /// <summary>A web listener that serves JMAP.</summary>
    public IPEndPoint? Jmap { get; init; }

    public Uri? Admin { get; init; }

    /// <summary>The URL that a scenario with failover checks. Null means /health/ready of the admin API.</summary>
    public Uri? Health { get; init; }

    /// <summary>
    /// The services that were given as name:port, by their key in the scenario; null if there are none. Their endpoints
    /// are null until the names have been resolved.
    /// </summary>
    [JsonInclude]
    internal IReadOnlyDictionary<string, string>? Names { get; init; }
}

/// <param name="Tenants">
/// The number of tenants. Each has one domain: "load{0}.test" gives "load1.test" and so on.
/// </param>
/// <param name="Password">
/// The password pattern, or null to generate passwords and set them through the admin API.
/// </param>
/// <param name="Makes">True if the users are created through the admin API before the run.</param>
public sealed record UserPlan(int Count, int Tenants, string Name, string Domain, string? Password, bool Makes);

/// <param name="Addresses">The number of local addresses to connect from; 0 lets the system choose.</param>
/// <param name="Proxied">The number of client addresses to simulate with PROXY v2 headers; 0 sends no header.</param>
public sealed record SourcePlan(IPAddress First, int Addresses, IPAddress ProxiedFirst, int Proxied);

/// <param name="Bins">Each bin's maximum size in bytes and its weight. Sizes are uniform within a bin.</param>
/// <param name="Source">Where the histogram was published.</param>
public sealed record SizePlan(string Source, ImmutableArray<SizeBin> Bins);

public readonly record struct SizeBin(int UpTo, double Weight);

public enum ClientKind
{
    Inbound,
    Submission,
    Pop3,
    Imap,
    Idle,
    Slow,
    Hostile,
    Sync,
    Poll,
    Push,
    Jmap,
}

public enum ConnectionUse
{
    Kept,
    Each,
}

public enum ArrivalKind
{
    Poisson,
    Even,
    Bursts,
}

/// <param name="Steps">The length and rate per second of each step. The lengths are scaled to fit the run.</param>
/// <param name="Burst">The number of simultaneous arrivals; 1 without bursts.</param>
public sealed record ArrivalPlan(ArrivalKind Kind, ImmutableArray<ArrivalStep> Steps, int Burst)
{
    public double RateMax => Steps.Max(step => step.Rate);
}

public readonly record struct ArrivalStep(TimeSpan For, double Rate);

/// <summary>One group of clients, with its own arrival rate and statistics.</summary>
public sealed record ClientPlan
{
    public required string Name { get; init; }

    public required ClientKind Kind { get; init; }

    /// <summary>Null for clients that stay connected for the whole run.</summary>
    public ArrivalPlan? Arrivals { get; init; }

    /// <summary>The number of idle, slow or push clients, or of persistent connections.</summary>
    public int Count { get; init; }

    public ConnectionUse Connections { get; init; } = ConnectionUse.Each;

    /// <summary>The share of connections that use TLS, from 0 to 1.</summary>
    public double Tls { get; init; }

    /// <summary>The maximum number of recipients per message. Higher counts are rarer.</summary>
    public int RecipientsMax { get; init; } = 1;

    /// <summary>The share of retrieved messages that are deleted (POP3) or moved to Archive (IMAP).</summary>
    public double Delete { get; init; }

    /// <summary>The share of POP3 sessions that end without QUIT, so that their deletions are discarded.</summary>
    public double Abandon { get; init; }

    /// <summary>The maximum number of messages that a POP3 or IMAP session retrieves; it takes the newest.</summary>
    public int RetrieveMax { get; init; } = 10;

    /// <summary>The number of extra commands (STORE, SEARCH, NOOP, IDLE) in each IMAP session.</summary>
    public int Commands { get; init; } = 10;

    /// <summary>The length of an IMAP IDLE. A sync client then logs out, and a push client repeats it.</summary>
    public TimeSpan Idle { get; init; } = TimeSpan.FromSeconds(3);

    public double OctetsPerSecond { get; init; } = 20;

    /// <summary>True if an idle client connects to POP3 instead of SMTP.</summary>
    public bool IdlesInPop3 { get; init; }

    /// <summary>The limit on concurrent operations. Arrivals above it are counted as not begun.</summary>
    public int InFlightMax { get; init; } = 10_000;

    /// <summary>The message sizes for this group, or null to use the scenario's.</summary>
    public SizePlan? Sizes { get; init; }

    /// <summary>The tenant (numbered from 1) whose users are used; 0 means all tenants.</summary>
    public int Tenant { get; init; }

    /// <summary>True if the next message's envelope is sent before the reply to the previous body is read.</summary>
    public bool Pipelines { get; init; } = true;

    /// <summary>True if MAIL, each RCPT and DATA wait for the previous reply, so that each has its own time.</summary>
    [JsonInclude]
    internal bool Lockstep { get; init; }
}
