using System.Text.Json;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts;

/// <summary>Tests the commands for tenants, their usage and their message trace.</summary>
public sealed class TenantTests(RunningNode node) : IClassFixture<RunningNode>
{
    private const string Formula = "=HYPERLINK(\"http://x.test\",\"<b>Smith & Sons</b>\")";

    [Fact]
    public async Task A_name_that_is_a_formula_or_markup_stays_text_in_tables_json_and_csv()
    {
        await DoneAsync("tenant", "add", Formula, "--total-storage", "10G", "--max-users", "2");
        await DoneAsync("domain", "add", "formula.test", "--tenant", Formula);
        Assert.Contains(
            $"{Formula}\tactive\t1\t10 GiB\t2\tjunk\n", await DoneAsync("tenant", "list"), StringComparison.Ordinal);
        Assert.Contains("Users\t0 of 2\n", await DoneAsync("tenant", "show", Formula), StringComparison.Ordinal);
        await DoneAsync("quota", "set", "--tenant", Formula, "--storage", "1G");
        using var json = JsonDocument.Parse(await DoneAsync("usage", "--json"));
        Assert.Contains(json.RootElement.EnumerateArray(), row => row.GetProperty("name").GetString() == Formula);
        Assert.Contains(
            "\n\"'=HYPERLINK(\"\"http://x.test\"\",\"\"<b>Smith & Sons</b>\"\")\",0,0,0,0,0,0,0\n",
            await DoneAsync("usage", "--csv"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tenant_can_be_removed_after_its_domains()
    {
        await DoneAsync("domain", "add", "leaving.test", "--tenant", "leaving");
        await RefusedAsync("has domains; remove them first", "tenant", "remove", "leaving");
        await DoneAsync("domain", "remove", "leaving.test");
        await DoneAsync("tenant", "remove", "leaving");
        await RefusedAsync("There is no tenant leaving.", "tenant", "show", "leaving");
    }

    [Fact]
    public async Task A_user_above_the_limit_is_refused_with_the_reason()
    {
        await DoneAsync("domain", "add", "small.test", "--tenant", "small");
        await DoneAsync("tenant", "set", "small", "--max-users", "1");
        await DoneAsync("user", "add", "one@small.test");
        await RefusedAsync("has reached its user limit", "user", "add", "two@small.test");
        await DoneAsync("tenant", "set", "small", "--max-users", "none");
        await DoneAsync("user", "add", "two@small.test");
    }

    [Fact]
    public async Task A_tenants_action_for_mail_that_fails_checks_is_set_and_shown()
    {
        await DoneAsync("tenant", "add", "strict", "--dmarc", "refuse");
        Assert.Contains("DMARC\trefuse\n", await DoneAsync("tenant", "show", "strict"), StringComparison.Ordinal);
        await DoneAsync("tenant", "set", "strict", "--dmarc", "none");
        await DoneAsync("tenant", "set", "strict", "--max-users", "5");
        using var json = JsonDocument.Parse(await DoneAsync("tenant", "show", "strict", "--json"));
        Assert.Equal("none", json.RootElement.GetProperty("dmarc").GetString());
    }

    [Fact]
    public async Task The_full_text_index_setting_is_set_and_shown()
    {
        await DoneAsync("tenant", "add", "plain");
        Assert.Contains("Search index\ton\n", await DoneAsync("tenant", "show", "plain"), StringComparison.Ordinal);
        await DoneAsync("tenant", "set", "plain", "--search-index", "off");
        await DoneAsync("tenant", "set", "plain", "--max-users", "5");
        Assert.Contains("Search index\toff\n", await DoneAsync("tenant", "show", "plain"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("The tenant exists", "tenant", "add", "DEMO2")]
    [InlineData("The tenant's name is not valid", "tenant", "add", " ")]
    [InlineData("The total storage is not valid", "tenant", "set", "demo2", "--total-storage", "ten")]
    [InlineData("The total storage is not valid", "tenant", "set", "demo2", "--total-storage", "plenty")]
    [InlineData("The number of users is not valid", "tenant", "set", "demo2", "--max-users", "0")]
    [InlineData("There is no tenant nobody.", "tenant", "suspend", "nobody")]
    [InlineData("There is no tenant nobody.", "usage", "--tenant", "nobody")]
    [InlineData("There is no domain nowhere.test.", "usage", "--domain", "nowhere.test")]
    [InlineData("\"month\" is not valid", "usage", "--month", "2026-13")]
    [InlineData("There is no tenant nobody.", "trace", "--tenant", "nobody")]
    [InlineData("\"id\" is not valid", "trace", "--id", "no-number")]
    [InlineData("\"id\" is not valid", "trace", "--id", "FFFFFFFFFFFFFFFFFF")]
    [InlineData("\"event\" is not valid", "trace", "--event", "lost")]
    public async Task An_impossible_change_is_refused_with_the_value(string text, params string[] words)
    {
        _ = await RunAsync("tenant", "add", "demo2");
        await RefusedAsync(text, words);
    }

    [Theory]
    [InlineData("trace", "--since", "yesterday")]
    [InlineData("trace", "--since", "5")]
    [InlineData("trace", "--limit", "0")]
    [InlineData("report", "--day", "18.12.2026")]
    [InlineData("usage", "--tenant", "a", "--domain", "b.test")]
    [InlineData("tenant", "set", "a")]
    [InlineData("tenant", "set", "a", "--dmarc", "reject")]
    [InlineData("tenant", "set", "a", "--search-index", "yes")]
    public async Task Invalid_arguments_are_a_usage_error(params string[] words) =>
        Assert.Equal(ExitCode.Usage, (await RunAsync(words)).Code);

    [Fact]
    public async Task A_message_that_was_never_accepted_is_not_found() =>
        Assert.Equal((ExitCode.Refused, "[]\n"), await RunAsync("trace", "--id", "7FFFFFFFFFFF", "--json"));

    [Theory]
    [InlineData("90m", "2026-12-18T08:00:00")]
    [InlineData("2d", "2026-12-16T09:30:00")]
    [InlineData("2026-12-01", "2026-12-01T00:00:00")]
    [InlineData("2026-12-01T07:05", "2026-12-01T07:05:00")]
    [InlineData("2026-12-01T07:05:06+01:00", "2026-12-01T06:05:06")]
    [InlineData("2026-12-01T07:05:06.123Z", "2026-12-01T07:05:06")]
    [InlineData("2026-12-01T07:05+01:00", "2026-12-01T06:05:00")]
    [InlineData("2026-12-01 07:05:06 UTC", "2026-12-01T07:05:06")]
    [InlineData("1w", "2026-12-11T09:30:00")]
    [InlineData("1.5h", "2026-12-18T08:00:00")]
    [InlineData("2 days ago", "2026-12-16T09:30:00")]
    [InlineData("1 month", null)]
    [InlineData("", null)]
    [InlineData("99999999d", null)]
    [InlineData("-1d", null)]
    public void A_time_is_a_date_or_a_relative_duration(string text, string? expected)
    {
        var now = new DateTimeOffset(2026, 12, 18, 9, 30, 0, TimeSpan.Zero);
        Assert.Equal(expected is not null, TimeText.TryParse(text, now, out var time));
        Assert.True(expected is null || time.UtcDateTime.ToString("s") == expected, time.ToString("O"));
    }

    private async Task<string> DoneAsync(params string[] words)
    {
        var (code, output) = await RunAsync(words);
        Assert.True(code == ExitCode.Done, $"{string.Join(' ', words)}: {code} {output}");
        return output;
    }

    private async Task RefusedAsync(string text, params string[] words)
    {
        var (code, output) = await RunAsync(words);
        Assert.Equal(ExitCode.Refused, code);
        Assert.Contains(text, output, StringComparison.Ordinal);
    }

    private async Task<(int Code, string Output)> RunAsync(params string[] words)
    {
        var output = new StringWriter();
        var terminal = new Terminal(TextReader.Null, output, output, isInteractive: false);
        var code = await CommandLine.RunAsync(
            [.. words, "--url", node.Url.ToString(), "--token-file", node.TokenFile], terminal);
        return (code, output.ToString());
    }
}
