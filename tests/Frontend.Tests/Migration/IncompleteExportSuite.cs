using System.Net;
using System.Text.Json;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Mailboxes;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

public sealed class SqliteIncompleteExportTests(SqliteLossNode node)
    : IncompleteExportSuite(node), IClassFixture<SqliteLossNode>;

public sealed class PostgresIncompleteExportTests(PostgresLossNode node)
    : IncompleteExportSuite(node), IClassFixture<PostgresLossNode>;

/// <summary>Ann has a small message in INBOX, and one in Work whose body is an object.</summary>
public abstract class IncompleteExportSuite(LossNode node) : IAsyncLifetime
{
    private string _domain = "";
    private long _body;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Ann => $"ann@{_domain}";

    public async ValueTask InitializeAsync()
    {
        _domain = await node.AddTenantAsync();
        await node.AppendAsync(Ann, "INBOX", ["small"]);
        await node.AppendAsync(Ann, "Work", [LossNode.Large("mail")]);
        _body = await node.NewestBodyAsync(_domain);
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("mailbox ann@", "maildir")]
    [InlineData("tenant ", "mbox")]
    public async Task The_report_names_a_lost_message_and_only_the_option_makes_it_an_error(string what, string format)
    {
        var command = $"export {what}{_domain} --format {format}";
        await node.OkAsync(command, node.NewPath(), "--require-complete");
        await node.LoseAsync(_body);
        var path = node.NewPath();

        var plain = await node.OkAsync(command, node.NewPath());
        var strict = await node.RunAsync(command, path, "--require-complete", "--json");

        Assert.Contains($"lost: {Ann}, Work, UID 1, id {_body:X}", plain, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Refused, strict.Code);
        Assert.Contains("lacks the content of 1 of the messages", strict.Error, StringComparison.Ordinal);
        var report = await File.ReadAllTextAsync(Path.Combine(path, ExportNames.Summary), Token);
        foreach (var json in (string[])[strict.Output, report])
        {
            var summary = JsonSerializer.Deserialize(json, ExportJson.Default.ExportSummary)!;
            var missing = Assert.Single(summary.Missing!);
            Assert.Equal((2, 1, Ann, "Work"), (summary.Messages, summary.Lost, missing.Mailbox, missing.Folder));
        }
    }

    [Fact]
    public async Task The_api_refuses_a_complete_export_only_for_those_who_have_lost_mail()
    {
        await node.LoseAsync(_body);

        Assert.Equal(HttpStatusCode.Conflict, await GetAsync($"mailboxes/{Ann}/export?requireComplete=true"));
        Assert.Equal(HttpStatusCode.Conflict, await GetAsync($"tenants/{_domain}/export?requireComplete=true"));
        Assert.Equal(HttpStatusCode.OK, await GetAsync($"mailboxes/bob@{_domain}/export?requireComplete=true"));
        Assert.Equal(HttpStatusCode.OK, await GetAsync($"mailboxes/{Ann}/export"));
    }

    [Fact]
    public async Task A_loss_after_the_start_ends_an_export_that_must_be_complete()
    {
        var started = await node.Service<ExportOperations>().OfMailboxAsync(
            Caller.Host, Ann, new(null, null, RequireComplete: true), null, Token);
        using var export = started.Value!;
        await node.LoseAsync(_body);

        await Assert.ThrowsAsync<ExportGapException>(() => export.WriteAsync(Stream.Null, Token));
    }

    [Theory]
    [InlineData("maildir")]
    [InlineData("mbox")]
    public async Task A_suspected_fault_fails_the_export_until_the_object_is_back(string format)
    {
        await node.HideAsync(_body);
        var path = node.NewPath();

        var failed = await node.RunAsync($"export mailbox {Ann} {path} --format {format}");

        Assert.Equal(ExitCode.System, failed.Code);
        Assert.Contains("repeat it", failed.Error, StringComparison.Ordinal);
        Assert.False(File.Exists(Path.Combine(path, ExportNames.Summary)));
        await node.MendAsync(_body);
        await node.OkAsync($"export mailbox {Ann} {node.NewPath()} --format {format} --require-complete");
    }

    [Theory]
    [InlineData("maildir")]
    [InlineData("mbox")]
    public async Task The_report_names_a_listed_message_whose_body_is_gone(string format)
    {
        await node.SqlAsync("DELETE FROM body WHERE id = $1", _body);

        var run = await node.RunAsync($"export mailbox {Ann} {node.NewPath()} --format {format} --require-complete");

        Assert.Contains($"erased: {Ann}, Work, UID 1", run.Output, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Refused, run.Code);
    }

    private async Task<HttpStatusCode> GetAsync(string route)
    {
        using var client = node.Running.Client();
        using var response = await client.GetAsync($"/admin/v1/{route}", Token);
        return response.StatusCode;
    }
}
