using System.Text.Json;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Admin;
using MailCluster.Frontend.Commands;
using MailCluster.Frontend.Options;
using Microsoft.Extensions.Configuration;
using Xunit;

namespace MailCluster.Frontend.Tests.Cli;

/// <summary>Tests options and settings as people type them, including common mistakes.</summary>
public sealed class TypedValueTests(RunningNode node) : IClassFixture<RunningNode>
{
    [Theory]
    [InlineData("--storage", "5GB", 5L << 30)]
    [InlineData("--storage", "5GiB", 5L << 30)]
    [InlineData("--storage", "1.5G", 3L << 29)]
    [InlineData("--storage", "unlimited", null)]
    [InlineData("--warning", "85%", 85L)]
    [InlineData("--retention", "30d", 30L)]
    [InlineData("--retention", "2 weeks", 14L)]
    [InlineData("--retention", "1y", 365L)]
    public async Task A_limit_may_have_a_unit(string option, string text, long? expected)
    {
        await RunAsync("domain", "add", "units.test");

        Assert.Equal(ExitCode.Done, (await RunAsync("quota", "set", "units.test", option, text)).Code);

        var shown = await RunAsync("quota", "show", "units.test", "--json");
        var quota = JsonSerializer.Deserialize(shown.Output, QuotaJson.Default.QuotaView)!;
        Assert.Equal(
            new LimitView(expected, "domain"),
            option switch { "--storage" => quota.Storage, "--warning" => quota.Warning, _ => quota.Retention });
    }

    [Theory]
    [InlineData("36h")]
    [InlineData("6m")]
    [InlineData("6 months")]
    public async Task A_retention_that_is_not_a_whole_number_of_days_is_refused(string text) => Assert.Contains(
        "whole days", (await RunAsync("quota", "set", "units.test", "--retention", text)).Error,
        StringComparison.Ordinal);

    [Fact]
    public async Task The_total_storage_that_is_shown_can_be_typed_back()
    {
        await RunAsync("tenant", "add", "Sizes", "--total-storage", "1.5 GiB");

        Assert.Contains(" of 1.5 GiB\n", (await RunAsync("tenant", "show", "Sizes")).Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--max-message-size", "35MB", "36700160")]
    [InlineData("--max-header-size", "64K", "65536")]
    [InlineData("--connection-time", "5m", "300")]
    [InlineData("--idle", "90", "90")]
    public void The_limits_of_the_conformance_check_may_have_a_unit(string option, string text, string expected)
    {
        var root = CommandLine.Make(new Terminal(TextReader.Null, TextWriter.Null, TextWriter.Null, false));

        var parsed = root.Parse(["conformance", "--target", "127.0.0.1:1", option, text]);

        Assert.Empty(parsed.Errors);
        var value = parsed.CommandResult.Children.OfType<System.CommandLine.Parsing.OptionResult>()
            .Single(result => result.Option.Name == option).GetValueOrDefault<object>();
        Assert.Equal(expected, $"{value}");
    }

    [Fact]
    public void A_setting_may_have_a_unit_and_end_in_a_newline()
    {
        var settings = new Dictionary<string, string?>
        {
            ["MailCluster:Node:Name"] = "mx1.example.test\n",
            ["MailCluster:Node:DrainTimeout"] = "1m30s\r\n",
            ["MailCluster:BackPressure:MinFreeDisk"] = " 1.5GB\n",
            ["MailCluster:Accounts:ScramIterations"] = "5000\n",
        };

        var options = ConfigurationLoader.Load(
            new ConfigurationBuilder().AddInMemoryCollection(settings).Build(), null, null).Options;

        Assert.Equal("mx1.example.test", options.Node.Name);
        Assert.Equal(TimeSpan.FromSeconds(90), options.Node.DrainTimeout);
        Assert.Equal(3L << 29, options.BackPressure.MinFreeDisk);
        Assert.Equal(5000, options.Accounts.ScramIterations);
    }

    [Fact]
    public async Task A_mistyped_tenant_is_created_with_a_warning_that_names_the_similar_one()
    {
        await RunAsync("tenant", "add", "Shop Ltd");

        var right = await RunAsync("domain", "add", "right.test", "--tenant", "shop ltd");
        var wrong = await RunAsync("domain", "add", "wrong.test", "--tenant", "Shpo Ltd.");
        var unnamed = await RunAsync("domain", "add", "unnamed.test");

        Assert.Equal((ExitCode.Done, ""), (right.Code, right.Error));
        Assert.Equal(ExitCode.Done, wrong.Code);
        Assert.Equal(
            "Warning: the tenant \"Shpo Ltd.\" did not exist; a new tenant was created. Did you mean \"Shop Ltd\"?\n",
            wrong.Error);
        Assert.Contains("to the new tenant \"unnamed.test\"", unnamed.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_import_warns_when_it_creates_the_tenant()
    {
        var file = Path.Combine(node.DataDirectory, "users.csv");
        await File.WriteAllTextAsync(file, "address\nann@import.test\n", TestContext.Current.CancellationToken);
        string[] import = ["import", "users", file, "--tenant", "Newcomer", "--skip-existing"];

        Assert.Contains("would be created", (await RunAsync([.. import, "--dry-run"])).Error, StringComparison.Ordinal);
        Assert.Contains("a new tenant was created", (await RunAsync(import)).Error, StringComparison.Ordinal);
        Assert.DoesNotContain("tenant", (await RunAsync(import)).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("2026-12-20", "The end (2026-12-20 00:00:00Z) is before the start (2026-12-24 00:00:00Z).")]
    [InlineData("2026-12-24", "is the same as the start")]
    public async Task A_reply_that_ends_too_early_is_refused_with_both_dates(string until, string expected)
    {
        var run = await RunAsync("user", "reply", "a@b.test", "--text", "x", "--from", "2026-12-24", "--until", until);

        Assert.Equal(ExitCode.Refused, run.Code);
        Assert.Contains(expected, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_trace_with_swapped_times_says_why_it_is_empty() => Assert.Contains(
        "is not later than --since", (await RunAsync("trace", "--since", "1h", "--until", "2h")).Error,
        StringComparison.Ordinal);

    [Fact]
    public async Task The_trace_is_searched_by_message_id_with_or_without_brackets()
    {
        await RunAsync("domain", "add", "trace.test");
        await TestMail.SendAsync(node, "postmaster@trace.test", "Message-ID: <a+b=1&2@far.test>");
        await TestMail.SendAsync(node, "postmaster@trace.test", "Message-ID: <other@far.test>");

        var found = await RunAsync("trace", "--message-id", "<a+b=1&2@far.test>");

        Assert.Matches("^[^\t]+\tdelivered\t[0-9A-F]+\tfrom <sender@far.test>[^\n]+\n$", found.Output);
        Assert.Equal(found, await RunAsync("trace", "--message-id", "a+b=1&2@far.test"));
        Assert.Equal(found, await RunAsync("trace", "--id", found.Output.Split('\t')[2]));
        Assert.Equal(new(ExitCode.Refused, "", ""), await RunAsync("trace", "--message-id", "<none@far.test>"));
    }

    private Task<CommandRun> RunAsync(params string[] words) => CommandRun.ToAsync(node, words);
}
