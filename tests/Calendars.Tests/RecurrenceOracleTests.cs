using System.Diagnostics;
using MailCluster.Calendars.Dates;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

/// <summary>Compares the instances of seeded rules with those of python-dateutil.</summary>
public sealed class RecurrenceOracleTests
{
    private const int Rules = 600;

    // A series starts on the first date of its rule, because RFC 5545 §3.8.5.3 leaves any other start undefined.
    // It ends by COUNT, or by an UNTIL on or near one of its instances, which is where a last date gets lost.
    private const string Script = """
        import sys
        from datetime import datetime, timedelta
        from itertools import islice
        from dateutil.rrule import rrulestr
        FORM = "%Y%m%dT%H%M%S"
        for line in sys.stdin.read().splitlines():
            seed, rule, end, count = line.split()
            start = rrulestr(rule, dtstart=datetime.strptime(seed, FORM))[0]
            dates = list(islice(rrulestr(rule, dtstart=start), int(count)))
            until = dates[-1] + timedelta(seconds={"on": 0, "before": -1, "after": 40000}.get(end, 0))
            rule += ";COUNT=" + count if end == "count" else ";UNTIL=" + until.strftime(FORM)
            print(start.strftime(FORM), rule, *(each.strftime(FORM) for each in rrulestr(rule, dtstart=start)))
        """;

    private static readonly string[] _weekdays = ["MO", "TU", "WE", "TH", "FR", "SA", "SU"];

    [Theory]
    [InlineData("20250511", "YEARLY;BYMONTH=5;BYDAY=2SU;UNTIL=20270509", "0511T0000 0510T0000 0509T0000")]
    [InlineData("20250131", "MONTHLY;BYDAY=-1FR;UNTIL=20250328", "0131T0000 0228T0000 0328T0000")]
    [InlineData("20250103", "WEEKLY;BYDAY=MO,FR;UNTIL=20250106", "0103T0000 0106T0000")]
    public void A_series_keeps_a_last_date_that_lies_earlier_in_its_period(string start, string rule, string dates) =>
        Assert.Equal(dates, Starts(Parse(Event($"DTSTART:{start}|RRULE:FREQ={rule}")), TimeRange.All));

    [Fact]
    public void A_week_that_a_rule_names_twice_counts_once() => Assert.Equal(
        "1227T0000 1229T0000 1226T0000 1228T0000",
        Starts(Parse(Event("DTSTART:20211227|RRULE:FREQ=YEARLY;BYWEEKNO=52,-1;BYDAY=MO,WE;COUNT=4")), TimeRange.All));

    [Fact]
    public async Task Random_rules_give_the_same_instances_as_dateutil()
    {
        Assert.SkipUnless(
            Directory.Exists("/usr/lib/python3/dist-packages/dateutil"), "Install the package python3-dateutil.");
        var random = new Random(Seed);
        var input = Enumerable.Range(0, Rules).Select(_ =>
            $"{CalendarTime.Utc(Time("20200101T0930").AddDays(random.Next(3000))).ToString()[..^1]} {Rule(random)} "
            + $"{Pick(random, "count", "on", "before", "after")} {random.Next(2, 25)}\n");

        var lines = await RunAsync(string.Concat(input));

        Assert.Equal(Rules, lines.Length);
        var failures = new List<string>();
        foreach (var words in lines.Select(line => line.Split(' ')))
        {
            var data = Calendar(Event($"DTSTART:{words[0]}|RRULE:{words[1]}"));
            if (!CalendarObject.TryParse(data, out var calendar, out var problem))
            {
                failures.Add($"{words[0]} {words[1]}: {problem.Message}");
                continue;
            }

            var expected = words[2..].Select(Time).ToList();
            var from = random.Next(expected.Count);
            var to = random.Next(from, expected.Count);
            if (!Find(TimeRange.All).SequenceEqual(expected)
                || !Find(new(expected[from], expected[to].AddSeconds(1))).SequenceEqual(expected[from..(to + 1)])
                || calendar.Last < TimeRange.UnixSeconds(expected[^1]))
            {
                var found = Find(TimeRange.All);
                var first = expected.Except(found).Concat(found.Except(expected)).FirstOrDefault();
                failures.Add($"{words[0]} {words[1]}: {found.Count} of {expected.Count}, differs at {first:s}");
            }

            List<DateTime> Find(TimeRange range) =>
                [.. calendar!.Instances(calendar.Master!, range).Select(one => one.Start).Order()];
        }

        Assert.True(failures.Count == 0, $"MAILCLUSTER_SEED={Seed}:\n{string.Join('\n', failures)}");
    }

    private static string Pick(Random random, params string[] choices) => choices[random.Next(choices.Length)];

    /// <summary>
    /// Every rule has instances, because dateutil would search until the year 9999. Three forms are left out, in which
    /// dateutil goes its own way: BYDAY with both plain and numbered days, a weekly BYSETPOS, which it counts from
    /// DTSTART in the first week, and a yearly BYMONTHDAY without BYMONTH, which it repeats in every month.
    /// </summary>
    private static string Rule(Random random)
    {
        var days = Some(() => Pick(random, _weekdays));
        var numbered = Some(() => Pick(random, "1", "2", "4", "-1", "-2") + Pick(random, _weekdays));
        var monthDays = Some(() => Pick(random, "1", "13", "28", "-1", "-15"));
        var months = Some(() => Pick(random, "1", "2", "5", "10", "12"));
        var position = Pick(random, "1", "2", "-1", "1,-2");
        var rule = Pick(
            random, "HOURLY", $"HOURLY;BYDAY={days}", "MINUTELY;BYHOUR=9,17", "DAILY", $"DAILY;BYMONTH={months}",
            $"DAILY;BYDAY={days};BYHOUR=8,20", $"DAILY;BYMONTHDAY={monthDays}", "WEEKLY", $"WEEKLY;BYDAY={days}",
            $"WEEKLY;BYDAY={days};BYMONTH={months}", "MONTHLY", $"MONTHLY;BYDAY={days}", $"MONTHLY;BYDAY={numbered}",
            $"MONTHLY;BYMONTHDAY={monthDays},31", $"MONTHLY;BYDAY={days};BYSETPOS={position}",
            $"MONTHLY;BYDAY={days};BYHOUR=8,20;BYSETPOS={position}", $"MONTHLY;BYDAY={days};BYMONTHDAY={monthDays}",
            "YEARLY", $"YEARLY;BYMONTH={months},7", $"YEARLY;BYMONTH={months};BYDAY={numbered}",
            $"YEARLY;BYMONTH={months};BYMONTHDAY={monthDays}", $"YEARLY;BYDAY={numbered}", $"YEARLY;BYDAY={days}",
            $"YEARLY;BYMONTH={months};BYDAY={days};BYSETPOS={position}",
            $"YEARLY;BYYEARDAY={Some(() => Pick(random, "1", "60", "366", "-1", "-100"))},200",
            $"YEARLY;BYWEEKNO={Some(() => Pick(random, "1", "2", "20", "51", "-1"))};BYDAY={days}");

        // A week at the turn of the year belongs to one year (RFC 5545 §3.3.10), but dateutil splits it. That shows
        // only if years are skipped. It also misses some days of week 52 that lie in January, so that is left out.
        var interval = rule.Contains("BYWEEKNO", StringComparison.Ordinal) ? "1" : Pick(random, "1", "2", "3", "5");
        return $"FREQ={rule};INTERVAL={interval};WKST={Pick(random, "MO", "SU", "TH")}";

        string Some(Func<string> next) =>
            string.Join(',', Enumerable.Range(0, random.Next(1, 4)).Select(_ => next()).Distinct());
    }

    private static async Task<string[]> RunAsync(string input)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var python = Process.Start(new ProcessStartInfo("/usr/bin/python3", ["-c", Script])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        await python.StandardInput.WriteAsync(input.AsMemory(), cancel);
        python.StandardInput.Close();
        var output = await python.StandardOutput.ReadToEndAsync(cancel);
        await python.WaitForExitAsync(cancel);
        Assert.Equal(0, python.ExitCode);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
