using System.Net;
using System.Text.Json;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Outbound.Queue;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Remote;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Frontend.Tests.Outbound;

/// <summary>Tests the commands for the outbound queue, on a node that does not deliver it.</summary>
public sealed class RemoteQueueTests(RunningNode node) : IClassFixture<RunningNode>
{
    private static readonly DateTimeOffset Queued = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task List_filters_are_combined_with_AND()
    {
        var held = await SpoolAsync("one.test", "ann@filters.test", SpoolMarks.HeldByLimit);
        var other = await SpoolAsync("two.test", "ann@filters.test", SpoolMarks.HeldByOperator);
        var free = await SpoolAsync("one.test", "ann@filters.test");
        await SpoolAsync("one.test", "bob@filters.test");

        Assert.Equal([held.Id.Value], await IdsAsync("--held", "--domain", "one.test"));
        Assert.Equal([other.Id.Value], await IdsAsync("--held", "--recipient", "to@two.test"));
        Assert.Equal([held.Id.Value, other.Id.Value, free.Id.Value], await IdsAsync("--user", "ann@filters.test"));
        Assert.Empty(await IdsAsync("--held", "--user", "bob@filters.test"));
    }

    [Theory]
    [InlineData("remove", "--user", "")]
    [InlineData("release", "--user", "")]
    [InlineData("remove", "--user", "nobody@named.test")]
    [InlineData("remove", ".")]
    [InlineData("release", ".")]
    [InlineData("remove", "")]
    public async Task A_command_without_a_selection_changes_nothing(params string[] words)
    {
        var row = await SpoolAsync("named.test", "ann@named.test", SpoolMarks.HeldByLimit);

        await CommandRun.ToAsync(node, ["queue", .. words]);

        Assert.Equal(row, await node.Node.Store.Spool.FindAsync(row.Id, Cancelled));
    }

    [Theory]
    [InlineData("remove?domain=a.test")]
    [InlineData("release?recipient=to@a.test")]
    [InlineData("remove?user=")]
    [InlineData("retry?domain=a.test")]
    public async Task An_unsupported_filter_on_a_change_is_refused(string path)
    {
        using var client = node.Client();
        using var answer = await client.PostAsync($"/admin/v1/queue/{path}", null, Cancelled);
        Assert.Equal(HttpStatusCode.BadRequest, answer.StatusCode);
    }

    [Fact]
    public async Task Removing_one_users_held_mail_leaves_other_mail()
    {
        await SpoolAsync("removed.test", "ann@removed.test", SpoolMarks.HeldByLimit);
        var free = await SpoolAsync("removed.test", "ann@removed.test");
        var others = await SpoolAsync("removed.test", "bob@removed.test", SpoolMarks.HeldByLimit);

        await CommandRun.ToAsync(node, "queue", "remove", "--user", "ann@removed.test", "--return");

        Assert.Equal([free.Id.Value, others.Id.Value], await IdsAsync("--domain", "removed.test"));
    }

    [Fact]
    public async Task Mail_for_an_unreachable_domain_shows_the_attempts_at_the_domain()
    {
        var row = await SpoolAsync("dead.test", "ann@a.test");
        var failure = await NoteTroubleAsync("dead.test");

        var list = await CommandRun.ToAsync(node, "queue", "list", "--domain", "dead.test");
        var shown = await CommandRun.ToAsync(node, "queue", "show", $"{row.Id.Value}");

        Assert.EndsWith(
            "\t30\t2026-01-03 00:00:00 UTC\tmx.dead.test: No answer\n", list.Output, StringComparison.Ordinal);
        Assert.Contains("mx.dead.test: No answer", shown.Output, StringComparison.Ordinal);

        // An attempt at an unresponsive server takes minutes, and the next one is overdue meanwhile.
        Assert.Equal(
            "No server of dead.test has accepted mail since 2026-01-01 00:00 UTC (30 attempts). Failure at mx.dead.test: "
                + "No answer. Next attempt now.",
            QueueReason.Of(row, failure, isOn: true, failure.NextAttempt.AddMinutes(1)));
    }

    [Fact]
    public async Task Held_or_separately_routed_mail_does_not_show_the_domains_failure()
    {
        var waiting = await SpoolAsync("routed.test", "ann@a.test");
        var held = await SpoolAsync("routed.test", "ann@a.test", SpoolMarks.HeldByOperator);
        var routed = await SpoolAsync("routed.test", "ann@a.test", tenant: 2);
        await NoteTroubleAsync("routed.test");

        var found = await new QueueFailures(node.Node.Store.Outbound, new SecondTenantsRoute())
            .FindAsync([waiting, held, routed], Cancelled);

        Assert.Equal([waiting.Id.Value], found.Keys);
    }

    [Fact]
    public async Task A_dry_run_does_not_count_held_mail()
    {
        var row = await SpoolAsync("dry.test", "ann@a.test", SpoolMarks.HeldByOperator);

        var run = await CommandRun.ToAsync(node, "queue", "retry", $"{row.Id.Value}", "--dry-run");

        Assert.StartsWith("0 queued", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Held_junk_is_labelled_as_junk()
    {
        var row = await SpoolAsync("junk.test", null, SpoolMarks.HeldByOperator, traits: MessageTraits.Junk);

        var why = await CommandRun.ToAsync(node, "queue", "why", $"{row.Id.Value}");

        Assert.StartsWith("It is held as junk", why.Output, StringComparison.Ordinal);
    }

    private async Task<DomainTrouble> NoteTroubleAsync(string domain)
    {
        var failure = new DomainTrouble(domain, 30, Queued, Queued.AddDays(2), $"mx.{domain}", "No answer");
        await CommitAsync(new StoreOperation.NoteTrouble(failure));
        return failure;
    }

    private async Task<SpoolRow> SpoolAsync(
        string domain, string? user, SpoolMarks marks = SpoolMarks.None, long tenant = 1,
        MessageTraits traits = MessageTraits.None)
    {
        var store = node.Node.Store;
        var body = new StoreOperation.InsertBody(store.Bodies.NextId(), new byte[10], 10, 0);
        var row = new SpoolRow(
            store.Spool.NextId(), default, body.Body, 10, 10,
            new SpoolEnvelope("", $"to@{domain}", SmtpBodyKind.SevenBit, false, user), Queued, 0,
            marks == SpoolMarks.None ? DateTimeOffset.UnixEpoch : null, null, traits)
        {
            Remote = new RemoteCopy(new QueueKey(domain, new TenantId(tenant)), marks),
        };
        await CommitAsync(body, new StoreOperation.InsertSpool(row));
        return row;
    }

    private async Task CommitAsync(params StoreOperation[] operations)
    {
        var unit = new CommitUnit(1);
        unit.Contribute(node.Node.Store.Committer, null, operations);
        Assert.Equal(CommitOutcome.Committed, await unit.Completion);
    }

    private async Task<List<long>> IdsAsync(params string[] words)
    {
        using var list = JsonDocument.Parse(
            (await CommandRun.ToAsync(node, ["queue", "list", "--json", .. words])).Output);
        var rows = list.RootElement.EnumerateArray();
        return [.. rows.Select(row => long.Parse(row.GetProperty("id").GetString()!, null))];
    }

    private sealed class SecondTenantsRoute : IRouteFinder
    {
        public ValueTask<RouteAnswer> FindAsync(QueueKey queue, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public bool HasOwnRoute(QueueKey queue) => queue.Tenant.Value == 2;
    }
}
