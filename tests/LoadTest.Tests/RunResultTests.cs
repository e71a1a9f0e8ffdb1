using System.Text;
using System.Text.Json.Nodes;
using MailCluster.LoadTest.Chaos;
using MailCluster.LoadTest.Judging;
using MailCluster.LoadTest.Reporting;
using MailCluster.LoadTest.Results;
using Xunit;

namespace MailCluster.LoadTest.Tests;

/// <summary>Tests what a run measures and keeps, over real sockets.</summary>
public sealed class RunResultTests : IDisposable
{
    private const string Senders = """{ "kind": "inbound", "arrivals": { "process": "even", "rate": 26 } }""";
    private const string Readers = """{ "kind": "pop3", "tls": 0, "arrivals": { "process": "even", "rate": 26 } }""";

    private const string Ramp = """
        { "kind": "inbound", "name": "ramp", "connections": "kept", "count": 1, "arrivals": { "process": "even",
          "steps": [{ "for": "1s", "rate": 22 }, { "for": "1s", "rate": 101 }] } }
        """;

    private readonly ScriptedRun _run = new();

    public void Dispose() => _run.Dispose();

    [Fact]
    public async Task Each_command_is_counted_once_for_each_operation()
    {
        var result = await ScriptedRun.PlayAsync(_run.Options($"{Senders}, {Readers}"));

        Assert.Equal(
            "CONNECT GREETING EHLO MAIL RCPT DATA BODY QUIT CONNECT GREETING LOGIN STAT QUIT",
            string.Join(' ', result.Commands.Select(command => command.Command)));
        Assert.All(result.Commands, command => Assert.Equal((10, 0), (command.Latency.Count, command.Failed)));
        Assert.Empty(result.Steps);
        Assert.True(Judgement.Of(result).Passed);

        // The commands of a POP3 session divide its time among themselves. They do not overlap.
        var commands = result.Commands.Where(command => command.Client == "pop3").Sum(command => command.Latency.Sum);
        Assert.InRange(commands, 1, result.Operations[1].Latency.Sum);
    }

    [Theory]
    [InlineData("false")]
    [InlineData("true")]
    public async Task Envelope_commands_are_timed_together_or_in_lockstep(string lockstep)
    {
        var result = await ScriptedRun.PlayAsync(_run.Options($$"""
            { "kind": "inbound", "lockstep": {{lockstep}}, "arrivals": { "process": "even", "rate": 26 } }
            """));

        long TimeOf(string name) => result.Commands.Single(command => command.Command == name).Latency.Sum;
        Assert.Equal((10, 10), (result.Operations[0].Done, _run.Smtp.CountOf("RCPT")));
        if (result.Scenario.Clients[0].Lockstep)
        {
            var parts = result.Commands.Where(command => command.Command != "QUIT");
            Assert.InRange(parts.Sum(command => command.Latency.Sum), 1, result.Operations[0].Latency.Sum);
        }
        else
        {
            Assert.InRange(TimeOf("RCPT"), TimeOf("MAIL"), TimeOf("DATA"));
        }
    }

    [Fact]
    public async Task Refusal_of_every_message_fails_the_run_and_only_the_refused_command()
    {
        _run.Override = line => line.Split(' ')[0] switch
        {
            "MAIL" => "530 log in first",
            "RCPT" or "DATA" => "503 no sender",
            _ => null,
        };

        var result = await ScriptedRun.PlayAsync(_run.Options($"{Senders}, {Readers}"));

        var failure = Assert.Single(Judgement.Of(result).Failures());
        Assert.Equal((1, "inbound: 0 of 10 operations succeeded."), (failure.ExitCode, failure.Text));
        var refused = Assert.Single(result.Commands, command => command.Failed > 0);
        Assert.Equal(("MAIL", 10), (refused.Command, refused.Failed));
        Assert.DoesNotContain(result.Commands, command => command.Command is "RCPT" or "DATA");
    }

    [Fact]
    public async Task An_operation_belongs_to_the_step_in_which_it_was_scheduled()
    {
        // The only connection serves the messages in order, so these are the four of the first step.
        var bodies = 0;
        _run.Override = line => line == "." && ++bodies <= 4 ? "451 later" : null;

        var result = await ScriptedRun.PlayAsync(_run.Options($"{Ramp}, {Readers}"));

        Assert.Equal([(1, 0, 0.2), (2, 0.2, 0.4)], result.Steps.Select(step => (step.Number, step.From, step.To)));
        var ramp = result.Steps.Select(step => step.Operations[0]);
        Assert.Equal([(4, 0, 4), (20, 20, 0)], ramp.Select(group => (group.Arrived, group.Done, group.Failed)));
        Assert.Equal([5, 5], result.Steps.Select(step => step.Operations[1].Done));
    }

    [Theory]
    [InlineData(0, 0, 99)]
    [InlineData(18, 3, 0)]
    public async Task The_capacity_is_the_last_step_before_the_first_failure(int accepted, int step, int exitCode)
    {
        // The first steps have 4, 5, 6 and 8 messages.
        var bodies = 0;
        _run.Override = line => line == "." && ++bodies > accepted ? "451 later" : null;
        var options = _run.Options(
            """{ "kind": "inbound", "connections": "kept", "count": 1, "arrivals": { "process": "even", "rate": 20.5 } }""",
            """ "thresholds": [{ "max": "1m" }], """);
        var ramp = CapacitySearch.Ramp(options.Scenario, TimeSpan.FromMilliseconds(200));

        var result = await ScriptedRun.PlayAsync(options with { Scenario = ramp });

        Assert.Equal(step, result.Capacity!.Step);
        Assert.Equal(step == 0 ? 0 : 30, result.Capacity.Rate, 3);
        Assert.Contains(result.Capacity.Failures, text => text.Contains("errors <= 1 %", StringComparison.Ordinal));
        Assert.Equal(exitCode, Judgement.Of(result).Criteria.Single(one => one.Kind == "capacity").ExitCode);
        Assert.Equal(step + 1, result.Steps.Count);
    }

    [Fact]
    public void A_search_for_the_capacity_raises_only_the_rates_of_ordinary_clients()
    {
        var options = _run.Options(
            """{ "kind": "inbound", "arrivals": { "rate": 4 } }, { "kind": "hostile", "arrivals": { "rate": 4 } }""");

        var ramp = CapacitySearch.Ramp(options.Scenario, TimeSpan.FromSeconds(1));

        Assert.Equal([5, 4], ramp.Clients.Select(client => client.Arrivals!.Steps[1].Rate));
    }

    [Fact]
    public async Task No_command_counts_after_the_server_has_announced_that_it_closes()
    {
        _run.Override = line => line.Split(' ')[0] is "EHLO" or "QUIT" ? "421 closing" : null;

        var result = await ScriptedRun.PlayAsync(
            _run.Options("""{ "kind": "inbound", "arrivals": { "process": "even", "rate": 10 } }"""));

        Assert.Equal("EHLO", Assert.Single(result.Commands, command => command.Failed > 0).Command);
    }

    [Fact]
    public async Task Results_are_kept_when_the_check_cannot_log_in()
    {
        _run.Override = line => line.StartsWith("PASS", StringComparison.Ordinal) ? "-ERR wrong password" : null;
        LoadResult? early = null;
        var options = _run.Options(Senders) with { Checking = result => early = result };

        var result = await ScriptedRun.PlayAsync(options with { Scenario = options.Scenario with { Checks = true } });

        Assert.Equal(10, result.Operations[0].Done);
        Assert.Null(result.Verdict);
        Assert.Contains("changes their passwords", result.CheckFault, StringComparison.Ordinal);
        Assert.Equal(69, Judgement.Of(result).ExitCode);
        Assert.Equal(69, Judgement.Of(early!).ExitCode);
    }

    [Fact]
    public async Task Results_are_kept_when_fault_injection_fails()
    {
        var options = _run.Options(Senders);
        var ready = $"{options.LedgerPath}.ready";
        await File.WriteAllTextAsync(
            ready, $$"""{ "pid": 0, "listeners": { "gateway": ["{{_run.Smtp.Endpoint}}"] } }""",
            TestContext.Current.CancellationToken);

        var result = await ScriptedRun.PlayAsync(options with
        {
            Scenario = options.Scenario with { Duration = TimeSpan.FromMinutes(1) },
            ReadyFiles = [ready],
            Chaos = ChaosPlan.Parse("kill=200ms"),
        });

        Assert.Contains("cannot be signalled", result.Fault, StringComparison.Ordinal);
        Assert.Equal(69, Judgement.Of(ResultFile.Parse(ResultFile.Make(result), "r")).Criteria[0].ExitCode);
    }

    [Fact]
    public async Task A_result_file_keeps_everything_but_the_password_and_damage_is_named()
    {
        var options = _run.Options($"{Ramp}, {Readers}", """ "thresholds": [{ "errors": 0 }], """, "localhost");
        var result = await ScriptedRun.PlayAsync(options with { Scenario = options.Scenario with { Checks = true } });
        var saved = ResultFile.Make(result);
        var text = Encoding.UTF8.GetString(saved);

        var read = ResultFile.Parse(saved, "r");

        Assert.Equal(saved, ResultFile.Make(read));
        Assert.Equal(LoadJsonLines.End(result), LoadJsonLines.End(read));
        Assert.Equal(result.Seconds.Select(LoadJsonLines.Second), read.Seconds.Select(LoadJsonLines.Second));
        Assert.Equal(result.Started, read.Started);
        Assert.Equal<Scenarios.Threshold>(result.Scenario.Thresholds, read.Scenario.Thresholds);
        Assert.DoesNotContain("secret", text, StringComparison.Ordinal);

        // A shell's redirection on Windows saves the file as UTF-16 with a byte order mark.
        var indented = JsonNode.Parse(text)!.ToJsonString(new() { WriteIndented = true, NewLine = "\r\n" });
        Assert.Equal(saved, ResultFile.Make(ResultFile.Parse(Encoding.Unicode.GetBytes($"\uFEFF{indented}"), "r")));

        AssertRefused("", "is not a result");
        AssertRefused(LoadJsonLines.End(result), "is not a result");
        AssertRefused(text[..(text.Length / 2)], "incomplete or damaged");
        AssertRefused(text + text, "incomplete or damaged");
        AssertRefused(text.Replace("\"version\":1", "\"version\":2", StringComparison.Ordinal), "format version 2");
        foreach (var key in (string[])["failed", "commands", "buckets", "thresholds", "findingCount", "index"])
        {
            var renamed = text.Replace($"\"{key}\":", "\"other\":", StringComparison.Ordinal);
            AssertRefused(renamed, "incomplete or damaged");
        }
    }

    private static void AssertRefused(string text, string expected)
    {
        var fault = Assert.Throws<LoadFaultException>(() => ResultFile.Parse(Encoding.UTF8.GetBytes(text), "r"));
        Assert.Contains(expected, fault.Message, StringComparison.Ordinal);
    }
}
