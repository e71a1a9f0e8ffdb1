using System.Collections.Concurrent;
using System.Globalization;
using Xunit;

namespace MailCluster.Integration.MailModel;

/// <summary>
/// Generates hosts and traffic from seeds, plays them on a real node, and checks the result with
/// <see cref="ModelOracle"/>. Every feature that sends mail belongs in this model. MAILCLUSTER_MODEL_SEEDS sets the
/// number of seeds, and MAILCLUSTER_SEED the first one.
/// </summary>
[Trait("Group", "quick")]
public sealed class MailModelTests
{
    private const int SeedsPerNode = 2500;
    private const int SeedsAtOnce = 12;

    /// <summary>
    /// In the first of these rare seeds, a failed forward is kept for two recipients, and a script discards for one.
    /// In the others, a colleague redirects another tenant's mail to a user who blocks it.
    /// </summary>
    private static readonly int[] s_rareSeeds = [303, 4583, 4727, 4736, 8775];

    private readonly ConcurrentQueue<(ModelHost Host, Violation Violation)> _violations = [];
    private readonly ConcurrentDictionary<string, int> _counts = [];

    [Fact]
    public async Task Generated_traffic_between_three_tenants_keeps_I9_and_I12_to_I14()
    {
        int seeds = Number("MAILCLUSTER_MODEL_SEEDS") ?? (TestSeed.IsSingle ? 1 : SeedCount.Of(100));
        IEnumerable<int> played = Enumerable.Range(TestSeed.Get(), seeds).Union(TestSeed.IsSingle ? [] : s_rareSeeds);
        foreach (int[] batch in played.Chunk(SeedsPerNode))
        {
            await using ModelNode node = new();
            await node.AddDomainAsync(ModelNode.Domain, "provider");
            ParallelOptions options = new() { MaxDegreeOfParallelism = SeedsAtOnce };
            await Parallel.ForEachAsync(batch, options, (seed, _) => PlayAsync(node, seed));
        }

        string counts = string.Join(", ", _counts.OrderBy(count => count.Key, StringComparer.Ordinal));
        TestContext.Current.TestOutputHelper?.WriteLine($"{seeds} seeds: {counts}");
        Assert.True(_violations.IsEmpty, string.Join("\n\n", Report()));
        // Most rules only forbid something, so they would also hold on a node that does nothing.
        Assert.True(seeds < 100 || _counts.Values.All(count => count > 0), counts);
    }

    private static int? Number(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
        ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    private async ValueTask PlayAsync(ModelNode node, int seed)
    {
        Random random = new(seed);
        ModelHost host = new(seed, random);
        ModelResult result = await new ModelRun(node, host, random).PlayAsync();
        foreach (Violation violation in new ModelOracle(host, result).Check())
        {
            _violations.Enqueue((host, violation));
        }

        Count("accepted", result.Messages.Count(message => message.Accepted.Count > 0));
        Count("refused", result.Messages.Count(message => message.Accepted.Count == 0));
        Count("accepted by JMAP", result.Messages.Count(message => message is { UsesJmap: true, Accepted.Count: > 0 }));
        Count("forbiddenFrom", result.Messages.Count(message => message.Replies.Contains("forbiddenFrom")));
        if (result.Customers is { } round)
        {
            Count("held by a lock", round.AfterLock.Count - round.DuringLock.Count);
            Count("delivered behind a gateway", round.AfterLock.Count(mail => round.Routing == "gateway"
                && mail.Sender is null && ModelRoutes.DomainOf(mail.Recipient) == round.Departed.Domain
                && round.Messages.Exists(mail.IsCopyOf)));
            Count("sent to an own remote domain", round.Messages.Count(message => round.Routing == "remote"
                && message.User?.Tenant == round.Departed
                && ModelRoutes.DomainOf(message.Recipients[0]) == round.Departed.Domain));
            Count("sent to the MX", round.AfterLock.Count(mail => mail.Sender is not null
                && ModelRoutes.DomainOf(mail.Recipient) == round.Departed.Domain
                && round.Messages.Exists(mail.IsCopyOf)));
        }

        Count("stored", result.Stored.Count);
        Count("sent", result.Sent.Count);
        Count("archived here", result.Archived.Count(mail => mail.Sender is null));
        Count("archived elsewhere", result.Archived.Count(mail => mail.Sender is not null));
        Count("in Sent folders", result.InSentFolders.Count);
        Count("links stored", result.Links.Count(mail => mail.Sender is null));
        Count("links sent", result.Links.Count(mail => mail.Sender is not null));
        Count("links refused", result.LinkRequests.Count(request => !request.IsAccepted));
        Count("queued", result.Queued.Count);
        Count("sent late", result.Sent.Count(mail => mail.IsLate));
        Count("quarantined", result.Quarantined.Count);
        Count("released", result.Released.Count);
        Count("waited for a move", result.WaitedForMove.Count);
        Count("relayed for a move", result.Sent.Count(mail => host.Users.Any(user => user.Address == mail.Recipient)));
        Count("invitations", result.Messages.Count(message => message is { Organizer: not null, Accepted.Count: > 0 }));
        Count("invitations by members", result.Messages.Count(
            message => message is { Organizer: { } owner, Accepted.Count: > 0 } && owner != message.User));
        Count("rewritten", result.Sent.Count(mail => mail.Sender!.StartsWith("SRS", StringComparison.Ordinal)));
        Count("replies", result.Sent.Count(mail => mail.Fields("Auto-Submitted").Any() && mail.Mentions("text-of-")));
        Count("bounces", result.Sent.Count(mail => mail.Mentions("message/delivery-status")));
        Count("bounces through SRS", result.Messages.Count(
            message => message.SrsOwner is not null && result.Sent.Exists(mail => mail.IsCopyOf(message))));
    }

    private void Count(string what, int count) => _counts.AddOrUpdate(what, count, (_, sum) => sum + count);

    /// <summary>Describes each broken rule by its lowest seed.</summary>
    private IEnumerable<string> Report() =>
        from found in _violations
        group found by found.Violation.Rule into rule
        let example = rule.MinBy(found => found.Host.Seed)
        let seeds = string.Join(' ', rule.Select(found => found.Host.Seed).Distinct().Order().Take(20))
        select $"BROKEN {rule.Key} (seeds {seeds}), first with MAILCLUSTER_SEED={example.Host.Seed}\n"
            + $"    {example.Violation.Detail}\n{example.Host}";
}
