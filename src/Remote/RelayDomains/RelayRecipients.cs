using System.Collections.Concurrent;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using Microsoft.Extensions.Logging;

namespace MailCluster.Remote.RelayDomains;

/// <summary>
/// Verifies the recipients of relay domains before they are accepted, so that mail for unknown ones is refused and not
/// bounced. Each node caches the answers. A change of the relay hosts makes the cached answers unreachable.
/// </summary>
internal sealed class RelayRecipients(
    RecipientProbe probe, PolicyMetrics metrics, TimeProvider time, ILogger<RelayRecipients> log)
{
    private const int AnswersMax = 100_000;

    private static readonly TimeSpan ExistsFreshFor = TimeSpan.FromMinutes(10);

    /// <summary>A recipient that existed is accepted for this long while its server is down.</summary>
    private static readonly TimeSpan ExistsKeptFor = TimeSpan.FromDays(7);

    private static readonly TimeSpan UnknownKeptFor = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan UnreachableKeptFor = TimeSpan.FromSeconds(15);

    private static readonly ProbeAnswer Loop = new(ProbeResult.Unknown, "The relay host has asked this server back");

    // Separate caches keep a dictionary attack from displacing the recipients that exist.
    private readonly BoundedCache<Key, ProbeAnswer> _existing = new(AnswersMax, ExistsKeptFor, time);
    private readonly BoundedCache<Key, ProbeAnswer> _others = new(AnswersMax / 10, UnknownKeptFor, time);

    /// <summary>At most one entry per waiting SMTP session.</summary>
    private readonly ConcurrentDictionary<Key, RunningProbe> _running = new();

    /// <param name="helo">The name with which the sending client has greeted.</param>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async Task<ProbeAnswer> VerifyAsync(DomainRecord domain, string address, string helo)
    {
        var name = DomainName.ToAscii(domain.Name);
        var local = address[..address.LastIndexOf('@')];
        var key = new Key(name, domain.Relay!, local.ToLowerInvariant());
        var isKnown = _existing.TryGet(key, out var known, out var left);
        var answer = isKnown && ExistsKeptFor - left < ExistsFreshFor ? known
            : _others.TryGet(key, out var cached) || _others.TryGet(key with { LocalPart = "" }, out cached) ? cached
            : await ProbeAsync(key, new QueueKey(name, domain.Tenant), $"{local}@{name}", helo);
        answer = isKnown && answer.State is ProbeResult.Deferred or ProbeResult.Unreachable ? known : answer;
        metrics.RelayChecked(answer.State switch
        {
            ProbeResult.Exists => "exists",
            ProbeResult.Unknown => ReferenceEquals(answer, Loop) ? "loop" : "unknown",
            _ => "unavailable",
        });
        return answer;
    }

    private async Task<ProbeAnswer> ProbeAsync(Key key, QueueKey queue, string address, string helo)
    {
        using var wait = CommandWaits.Begin(WaitKind.Filter, new("relay host"));
        var mine = new RunningProbe();
        if (_running.GetOrAdd(key, mine) is var running && running != mine)
        {
            // Two servers that relay their unknown recipients to each other would otherwise wait for each other.
            return helo.Equals(running.Peer, StringComparison.OrdinalIgnoreCase) ? Loop : await running.Answer.Task;
        }

        var answer = new ProbeAnswer(ProbeResult.Deferred, "The recipient could not be verified");
        try
        {
            answer = await probe.AskAsync(queue, address, name => mine.Peer = name);
            Remember(key, answer);
            return answer;
        }
        finally
        {
            _running.TryRemove(key, out _);
            mine.Answer.SetResult(answer);
        }
    }

    private void Remember(Key key, ProbeAnswer answer)
    {
        switch (answer.State)
        {
            case ProbeResult.Exists:
                _existing.Set(key, answer);
                break;
            case ProbeResult.Unknown:
                _existing.Remove(key);
                _others.Set(key, answer);
                break;
            case ProbeResult.Unreachable:
                _others.Set(key with { LocalPart = "" }, answer, UnreachableKeptFor);
                PolicyLog.RelayUnavailable(log, key.Domain, answer.Detail);
                break;
        }
    }

    /// <param name="LocalPart">Empty for an answer about the whole domain.</param>
    private readonly record struct Key(string Domain, string Relay, string LocalPart);

    private sealed class RunningProbe
    {
        public TaskCompletionSource<ProbeAnswer> Answer { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>The name of the relay host in its reply to EHLO.</summary>
        public string? Peer { get; set; }
    }
}
