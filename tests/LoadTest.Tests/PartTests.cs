using System.Globalization;
using MailCluster.LoadTest.Clients;
using MailCluster.LoadTest.Ledgers;
using MailCluster.LoadTest.Scenarios;
using Xunit;

namespace MailCluster.LoadTest.Tests;

public sealed class PartTests : IDisposable
{
    private const string Senders = """{ "kind": "inbound", "arrivals": { "process": "even", "rate": 201 } }""";

    private static readonly DateTimeOffset Now = new(2030, 1, 31, 13, 58, 20, TimeSpan.Zero);

    private readonly ScriptedRun _run = new();

    public void Dispose() => _run.Dispose();

    [Theory]
    [InlineData(ArrivalKind.Poisson, 1)]
    [InlineData(ArrivalKind.Even, 1)]
    [InlineData(ArrivalKind.Bursts, 5)]
    public void The_parts_together_play_exactly_the_arrivals_of_the_whole(ArrivalKind kind, int burst)
    {
        var second = TimeSpan.FromSeconds(1);
        var plan = new ArrivalPlan(kind, [new ArrivalStep(second, 20), new ArrivalStep(second, 300)], burst);
        IEnumerable<long> Arrivals(RunPart part)
        {
            var process = new ArrivalProcess(plan, second * 2, new Random(7)) { Part = part };
            while (process.TryNext(out var at))
            {
                yield return at;
            }
        }

        Assert.Equal(Arrivals(RunPart.Whole), Parts(3).SelectMany(Arrivals).Order());
    }

    [Theory]
    [InlineData(4, 2, 4)]
    [InlineData(10, 3, 3)]
    [InlineData(100, 50, 7)]
    public void Each_user_is_in_one_part_and_the_parts_are_even(int count, int tenants, int parts)
    {
        var plan = new UserPlan(count, tenants, "user{0}", "load{0}.test", "secret", false);
        var own = Parts(parts).Select(part => new Population(plan, "", part).Own).ToArray();

        Assert.Equal(Enumerable.Range(0, count), own.SelectMany(users => users).Order());
        Assert.Equal(Parts(parts).Select(part => part.ShareOf(count)), own.Select(users => users.Count));
    }

    [Fact]
    public void Connections_and_source_addresses_are_divided_without_overlap()
    {
        var whole = _run.Options(
            """{ "kind": "idle", "count": 2 }""",
            """ "sources": { "first": "127.1.0.254", "addresses": 7, "proxied": 30 }, """).Scenario;

        var shares = Parts(3).Select(part => ScenarioShare.Of(whole, part)).Select(share =>
            $"{share.Clients[0].Count} {share.Sources.First}+{share.Sources.Addresses} {share.Sources.ProxiedFirst}");

        Assert.Equal(["1 127.1.0.254+3 10.0.0.1", "1 127.1.1.1+2 10.0.0.11", "0 127.1.1.3+2 10.0.0.21"], shares);
    }

    [Theory]
    [InlineData(7, "", "", "\"count\" in \"users\" is 6")]
    [InlineData(4, "\"tenant\": 1,", "", "tenant of inbound is 3")]
    [InlineData(3, "\"connections\": \"kept\", \"count\": 2,", "", "\"count\" of inbound is 2")]
    [InlineData(2, "", "\"sources\": { \"addresses\": 1 },", "\"addresses\" in \"sources\" is 1")]
    public void A_scenario_that_is_too_small_is_not_divided(int parts, string client, string keys, string text)
    {
        var whole = _run.Options($$"""{ "kind": "inbound", {{client}} "arrivals": { "rate": 1 } }""", keys).Scenario;
        var fault = Assert.Throws<LoadFaultException>(() => ScenarioShare.Of(whole, new RunPart(0, parts)));
        Assert.Contains(text, fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_part_writes_to_its_own_users_and_its_ledger_reads_only_those()
    {
        var options = _run.Options($$"""{{Senders}}, { "kind": "idle" }""") with { Part = new RunPart(1, 2) };

        var result = await ScriptedRun.PlayAsync(options);
        await LedgerCheck.RunAsync(result.LedgerPath, new CheckWishes(), TestContext.Current.CancellationToken);

        string[] own = ["user0001@load2.test", "user0002@load1.test", "user0003@load2.test"];
        Assert.Equal([40, 0], result.Operations.Select(group => group.Done));
        Assert.Equal(40, own.Sum(user => _run.Smtp.CountOf($"RCPT TO:<{user}>")));
        var logins = _run.Pop3.Lines.Where(line => line.StartsWith("USER", StringComparison.Ordinal));
        Assert.Equal(own.Select(user => $"USER {user}"), logins.Order());
    }

    [Fact]
    public async Task A_generator_that_is_late_starts_at_once_and_says_so()
    {
        var events = new List<string>();
        var start = new StartTime(DateTimeOffset.UnixEpoch, default);

        await ScriptedRun.PlayAsync(_run.Options(Senders) with { Start = start, Happened = events.Add });

        Assert.StartsWith("the start time passed", Assert.Single(events), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1m", "13:59:00")]
    [InlineData("5m", "14:00:00")]
    [InlineData("2030-01-31T14:00:07Z", "14:00:07")]
    [InlineData("2030-01-31T14:00:07.250Z", "14:00:07")]
    [InlineData("2030-01-31 15:00:07+01:00", "14:00:07")]
    [InlineData("2030-01-31T14:00Z", "14:00:00")]
    [InlineData("1896098407", "14:00:07")]
    public void A_start_time_is_given_or_derived_from_the_clock(string text, string expected)
    {
        var start = StartTime.Parse(text, Now)!.After(Now);
        Assert.Equal(expected, start.UtcDateTime.ToString("HH:mm:ss", CultureInfo.InvariantCulture));
    }

    [Theory]
    [InlineData("2030-01-31T14:00:00")]
    [InlineData("2031-01-31T14:00:00Z")]
    [InlineData("14:00")]
    [InlineData("14:00:00")]
    [InlineData("60")]
    [InlineData("1896098407000")]
    [InlineData("")]
    public void A_start_time_without_a_zone_or_far_away_is_refused(string text) =>
        Assert.Throws<LoadFaultException>(() => StartTime.Parse(text, Now));

    private static IEnumerable<RunPart> Parts(int count) =>
        Enumerable.Range(0, count).Select(index => new RunPart(index, count));
}
