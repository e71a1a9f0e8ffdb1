using System.Globalization;
using MailCluster.LoadTest.Judging;

namespace MailCluster.LoadTest.Scenarios;

/// <summary>Describes a scenario in words, and warns if it exceeds a node's default limits.</summary>
public static class ScenarioText
{
    /// <summary>The gateway listener's default limit on messages per minute from one address.</summary>
    private const double RateLimit = 600;

    /// <summary>The gateway listener's default limit on concurrent connections from one address.</summary>
    private const int ConnectionLimit = 20;

    private const int StepsListed = 12;

    public static IEnumerable<string> Explain(Scenario scenario)
    {
        yield return $"{scenario.Name}: {(scenario.About.Length > 0 ? scenario.About : "(no description)")}";
        yield return $"It runs for {DurationText.Say(scenario.Duration)}, with the seed {scenario.Seed}.";
        if (scenario.FindsCapacity)
        {
            var step = DurationText.Say(scenario.Duration / CapacitySearch.Steps);
            yield return Invariant(
                $"The rates rise by {(CapacitySearch.Growth - 1) * 100} % every {step}. The run ends when a step fails a threshold.");
        }

        foreach (var target in scenario.Targets)
        {
            yield return $"Target: {Describe(target)}.";
        }

        if (scenario.FailsOver)
        {
            yield return "Clients avoid targets that are down or not ready.";
        }

        if (scenario.Concurrency > 0)
        {
            yield return Invariant($"Arrivals are skipped while {scenario.Concurrency:N0} operations are in progress.");
        }

        var users = scenario.Users;
        yield return Invariant(
            $"{users.Count:N0} users in {users.Tenants:N0} tenants, such as {string.Format(CultureInfo.InvariantCulture, users.Name, 1)}@{string.Format(CultureInfo.InvariantCulture, users.Domain, 1)}; ")
            + (users.Makes ? "the admin API creates them before the run." : "they must already exist.");
        yield return scenario.Sources.Addresses == 0
            ? "All connections come from the address that the system chooses."
            : Invariant($"Connections come from {scenario.Sources.Addresses:N0} addresses in turn, starting at {scenario.Sources.First}.");
        if (scenario.Sources.Proxied > 0)
        {
            yield return Invariant(
                $"A PROXY v2 header names one of {scenario.Sources.Proxied:N0} client addresses. The server must accept PROXY headers from the generator.");
        }

        yield return $"Sizes: {Describe(scenario.Sizes)}";
        foreach (var client in scenario.Clients)
        {
            yield return $"- {client.Name}: {Describe(client, scenario)}";
        }

        foreach (var threshold in scenario.Thresholds)
        {
            var scope = threshold.Client is null ? " for each group of ordinary clients" : "";
            yield return $"Threshold{scope}: {new ThresholdVerdict(threshold, 0, null).Name}.";
        }

        foreach (var advice in Advice(scenario))
        {
            yield return advice;
        }

        yield return scenario.Checks
            ? "At the end every mailbox is read and compared with the ledger."
            : "The mailboxes are not checked at the end, because the server is expected to discard mail.";
    }

    private static IEnumerable<string> Advice(Scenario scenario)
    {
        var sources = Math.Max(Math.Max(scenario.Sources.Addresses, scenario.Sources.Proxied), 1);
        var inbound = scenario.Clients.Where(client => client.Kind == ClientKind.Inbound).ToArray();
        var perMinute = inbound.Sum(client => RateOf(client.Arrivals!, scenario)) * 60 / sources;
        if (perMinute > RateLimit * 0.9)
        {
            yield return Invariant(
                $"Note: {perMinute:N0} messages a minute come from each source; a MailCluster gateway refuses more than {RateLimit} unless MessageRateLimit is set. Raise \"addresses\" in \"sources\" to stay below the limit.");
        }

        var permanent = scenario.Clients
            .Where(client => client.Kind != ClientKind.Push && !client.IdlesInPop3).Sum(client => client.Count);
        if (permanent / (double)sources > ConnectionLimit * 0.9)
        {
            yield return Invariant(
                $"Note: {permanent / sources:N0} connections stay open from each source; a MailCluster gateway accepts only {ConnectionLimit} unless MaxInboundConnectionPerSource is set. Raise \"addresses\" in \"sources\" to stay below the limit.");
        }
    }

    private static string Describe(Target target)
    {
        (string Name, string Key, object? Place)[] services =
        [
            ("SMTP", "smtp", target.Smtp), ("submission", "submission", target.Submission),
            ("submission with TLS", "submissions", target.Submissions), ("POP3", "pop3", target.Pop3),
            ("POP3 with TLS", "pop3s", target.Pop3s), ("IMAP", "imap", target.Imap),
            ("IMAP with TLS", "imaps", target.Imaps), ("JMAP", "jmap", target.Jmap), ("admin", "admin", target.Admin),
        ];
        var texts = new List<string>();
        foreach (var (name, key, place) in services)
        {
            var host = target.Names?.GetValueOrDefault(key);
            if (host is not null && place is not null)
            {
                texts.Add($"{name} {host} ({place})");
            }
            else if ((host ?? place) is { } only)
            {
                texts.Add($"{name} {only}");
            }
        }

        return string.Join(", ", texts);
    }

    private static string Describe(SizePlan sizes)
    {
        var mean = new SizeDistribution(sizes).Mean;
        return Invariant(
            $"{sizes.Bins.Length} bins up to {sizes.Bins[^1].UpTo:N0} bytes, {mean:N0} on average; source: {sizes.Source}.");
    }

    private static string Describe(ClientPlan client, Scenario scenario)
    {
        var tls = client.Tls switch
        {
            0 => "without TLS",
            1 => "with TLS",
            var share => Invariant($"{share * 100:0.#} % with TLS"),
        };
        return client.Kind switch
        {
            ClientKind.Idle => Invariant(
                $"{client.Count:N0} {(client.IdlesInPop3 ? "POP3" : "SMTP")} connections that stay idle after the greeting."),
            ClientKind.Slow => Invariant(
                $"{client.Count:N0} senders that send a message body at {client.OctetsPerSecond:0.#} bytes per second and never finish it."),
            ClientKind.Push => Invariant($"{client.Count:N0} IMAP sessions that wait in IDLE and reconnect, {tls}."),
            ClientKind.Sync => $"IMAP users who download their new mail, {Describe(client.Arrivals!)}, {tls}.",
            ClientKind.Jmap => $"JMAP users who read their new mail, {Describe(client.Arrivals!)}, {tls}.",
            ClientKind.Poll => $"POP3 users who leave their mail on the server, {Describe(client.Arrivals!)}, {tls}.",
            ClientKind.Hostile => $"attackers, {Describe(client.Arrivals!)}.",
            ClientKind.Pop3 => Invariant(
                $"POP3 users, {Describe(client.Arrivals!)}, {tls}; up to {client.RetrieveMax} messages each, {client.Delete * 100:0.#} % of them deleted, {client.Abandon * 100:0.#} % of the sessions end without QUIT."),
            ClientKind.Imap => Invariant(
                $"IMAP users, {Describe(client.Arrivals!)}, {tls}; up to {client.RetrieveMax} messages each, {client.Delete * 100:0.#} % of them moved, and {client.Commands} other commands."),
            _ => Invariant(
                $"{(client.Kind == ClientKind.Inbound ? "inbound mail" : "authenticated submission")}, {Describe(client.Arrivals!)}, {Use(client)}, {tls}, 1 to {client.RecipientsMax} recipients, {new SizeDistribution(client.Sizes ?? scenario.Sizes).Mean:N0} bytes on average."),
        };
    }

    private static string Use(ClientPlan client) => client.Connections == ConnectionUse.Each
        ? "one connection per message"
        : Invariant($"over {client.Count:N0} persistent connections{(client.Pipelines ? ", pipelined" : "")}");

    private static string Describe(ArrivalPlan plan)
    {
        var steps = plan.Steps.Select(step => Invariant($"{step.Rate:0.###} per second")).ToArray();
        var rates = steps.Length <= StepsListed
            ? string.Join(", then ", steps)
            : $"{steps.Length} steps from {steps[0]} to {steps[^1]}";
        return plan.Kind switch
        {
            ArrivalKind.Even => $"{rates}, evenly",
            ArrivalKind.Bursts => Invariant($"{rates} in bursts of {plan.Burst:N0}"),
            _ => $"{rates} at random (Poisson)",
        };
    }

    private static double RateOf(ArrivalPlan plan, Scenario scenario) =>
        scenario.FindsCapacity ? plan.Steps[0].Rate : Mean(plan);

    private static double Mean(ArrivalPlan plan) =>
        plan.Steps.Sum(step => step.Rate * step.For.TotalSeconds) / plan.Steps.Sum(step => step.For.TotalSeconds);

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
