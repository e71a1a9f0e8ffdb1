using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using MailCluster.LoadTest.Ledgers;
using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>The state shared by all clients of a run. Used only on the event loop's thread.</summary>
internal sealed class RunContext
{
    private const int ContradictionsMax = 100;

    /// <summary>Separates the random numbers of the parts, also from those of neighbouring seeds.</summary>
    private const int SeedStride = 1_000_003;

    private long _number;

    public RunContext(EventLoop loop, Scenario whole, RunPart part, TargetSet targets, Population users, string run)
    {
        var scenario = ScenarioShare.Of(whole, part);
        Scenario = scenario;
        Part = part;
        Loop = loop;
        Targets = targets;
        Users = users;
        Sources = new SourcePool(scenario.Sources) { Failover = scenario.FailsOver ? targets : null };
        StrangeSources = new SourcePool(scenario.Sources, whole.Sources.Addresses);
        Sizes = new SizeDistribution(scenario.Sizes);
        Message = new LoadMessage(run);
        Random = new Random(unchecked(scenario.Seed + (part.Index * SeedStride)));
    }

    /// <summary>This generator's share of the scenario.</summary>
    public Scenario Scenario { get; }

    public RunPart Part { get; }

    public EventLoop Loop { get; }

    public TargetSet Targets { get; }

    public Population Users { get; }

    public SourcePool Sources { get; }

    /// <summary>Separate addresses for hostile clients, so that penalties do not affect the other clients.</summary>
    public SourcePool StrangeSources { get; }

    public SizeDistribution Sizes { get; }

    public LoadMessage Message { get; }

    public Random Random { get; }

    public required RunEvents Events { get; init; }

    public Ledger? Ledger { get; init; }

    /// <summary>When true, no new operations start, and those in progress run to completion.</summary>
    public bool IsStopping { get; set; }

    /// <summary>The number of connections that are open or being opened.</summary>
    public int Connections { get; set; }

    /// <summary>The number of operations and clients that are still running.</summary>
    public int Running { get; private set; }

    /// <summary>The first exception thrown by an operation. It indicates a generator bug and ends the run.</summary>
    public Exception? Fault { get; private set; }

    public long NextNumber() => ++_number;

    /// <summary>The first server responses that were inconsistent with earlier ones.</summary>
    public List<string> Contradictions { get; } = [];

    public void Contradict(string text)
    {
        if (Contradictions.Count < ContradictionsMax)
        {
            Contradictions.Add(text);
        }
    }

    /// <summary>Tracks an operation that continues in the background.</summary>
    public void Track(Task operation)
    {
        if (operation.IsCompletedSuccessfully)
        {
            return;
        }

        Running++;
        _ = WatchAsync(operation);
    }

    private async Task WatchAsync(Task operation)
    {
        try
        {
            await operation;
        }
        catch (Exception exception)
        {
            Fault ??= exception; // the run reports the first exception and stops
        }

        Running--;
    }

    /// <summary>Accepts any certificate, without downloading issuers or checking revocation.</summary>
    public static SslClientAuthenticationOptions TlsOptions(string? host = null) => new()
    {
        TargetHost = host ?? "load.invalid",
        EnabledSslProtocols = SslProtocols.None,
        CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
#pragma warning disable CA5359 // test servers use self-signed certificates, and the test mail is not secret
        RemoteCertificateValidationCallback = (_, _, _, _) => true,
#pragma warning restore CA5359
        CertificateChainPolicy = new X509ChainPolicy
        {
            DisableCertificateDownloads = true,
            RevocationMode = X509RevocationMode.NoCheck,
            TrustMode = X509ChainTrustMode.CustomRootTrust,
        },
    };

    public SslClientAuthenticationOptions Tls { get; } = TlsOptions();

    /// <summary>Returns the TLS options for the plan's share of connections, and null for the others.</summary>
    public SslClientAuthenticationOptions? DrawTls(ClientPlan plan) =>
        plan.Tls > 0 && Random.NextDouble() < plan.Tls ? Tls : null;
}

/// <summary>The nodes under test. A node's ports may change when it is restarted.</summary>
internal sealed class TargetSet
{
    private readonly TargetAddresses[] _targets;
    private int _next;
    private uint _failovers;

    public TargetSet(IEnumerable<Target> targets) =>
        _targets = [.. targets.Select(target => new TargetAddresses(target))];

    public IReadOnlyList<TargetAddresses> All => _targets;

    /// <summary>Returns the ready targets in turn, or all of them if none is ready.</summary>
    public TargetAddresses Next()
    {
        do
        {
            _next = _next + 1 >= _targets.Length ? 0 : _next + 1;
        }
        while (!_targets[_next].IsReady && Array.Exists(_targets, static target => target.IsReady));
        return _targets[_next];
    }

    /// <summary>Returns the same service at the other targets. Each of them comes first in turn.</summary>
    public SocketAddress[] AlternativesTo(SocketAddress address)
    {
        var service = _targets.Max(target => Array.IndexOf(target.Services, address));
        var others = _targets.Select(target => target.Services.ElementAtOrDefault(service))
            .OfType<SocketAddress>().Where(other => !other.Equals(address)).ToArray();
        var first = (int)(_failovers++ % Math.Max(1, others.Length));
        return [.. others.Skip(first), .. others.Take(first)];
    }

    /// <summary>Must be called on the event loop's thread.</summary>
    public void Replace(int index, Target target) => _targets[index] = new TargetAddresses(target);
}

/// <summary>A target's endpoints, serialized for the socket system calls.</summary>
internal sealed class TargetAddresses(Target target)
{
    /// <summary>The TLS options of the services that have a host name. A load balancer may route by it.</summary>
    private readonly Dictionary<string, SslClientAuthenticationOptions>? _tls = target.Names?.ToDictionary(
        name => name.Key, name => RunContext.TlsOptions(HostNames.HostOf(target, name.Key)));

    public Target Target => target;

    public bool IsReady { get; set; } = true;

    public SocketAddress? Smtp { get; } = target.Smtp?.Serialize();

    public SocketAddress? Submission { get; } = target.Submission?.Serialize();

    public SocketAddress? Submissions { get; } = target.Submissions?.Serialize();

    public SocketAddress? Pop3 { get; } = target.Pop3?.Serialize();

    public SocketAddress? Pop3s { get; } = target.Pop3s?.Serialize();

    public SocketAddress? Imap { get; } = target.Imap?.Serialize();

    public SocketAddress? Imaps { get; } = target.Imaps?.Serialize();

    public SocketAddress? Jmap { get; } = target.Jmap?.Serialize();

    public SocketAddress?[] Services => [Smtp, Submission, Submissions, Pop3, Pop3s, Imap, Imaps, Jmap];

    /// <param name="key">The service's key in the scenario, such as "imaps".</param>
    public SslClientAuthenticationOptions TlsFor(string key, SslClientAuthenticationOptions otherwise) =>
        _tls?.GetValueOrDefault(key) ?? otherwise;
}
