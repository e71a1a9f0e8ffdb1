using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailKit.Net.Imap;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Access;

[Collection(nameof(SqliteNode))]
public sealed class SqliteSessionTests(SqliteNode node) : SessionSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresSessionTests(PostgresNode node) : SessionSuite(node);

public abstract class SessionSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task One_session_or_all_of_a_user_are_listed_and_ended_and_others_stay()
    {
        var d = await node.AddTenantAsync();
        var phone =
            await node.Service<AppPasswordOperations>().AddAsync(Caller.Host, $"ann@{d}", new("phone"), Cancelled);
        using var first = await node.LogInAsync($"ann@{d}");
        using var second = await node.LogInAsync($"ann@{d}", phone.Value!.Password);
        using var bob = await node.LogInAsync($"bob@{d}");

        var rows = (await node.OkAsync($"user sessions ann@{d}")).TrimEnd('\n').Split('\n')
            .Select(row => row.Split('\t')).ToArray();
        Assert.Equal([$"a imap {TestClient.Address} ", $"a imap {TestClient.Address} phone"],
            rows.Select(row => $"{row[1]} {row[2]} {row[3]} {row[7]}"));
        using var api = node.Running.Client();
        Assert.Contains(
            "\"total\":1,", await api.GetStringAsync($"/admin/v1/users/ann@{d}/sessions/{rows[1][0]}", Cancelled),
            StringComparison.Ordinal);
        await node.RefusedAsync("No such session", $"user end-sessions bob@{d} --id {rows[0][0]}");

        await node.OkAsync($"user end-sessions ann@{d} --id {rows[0][0]}");
        await AssertEndedAsync(first);
        await second.NoOpAsync(Cancelled);
        Assert.Contains(
            "Sessions ended: 1.", await node.OkAsync($"user end-sessions ann@{d}"), StringComparison.Ordinal);
        await AssertEndedAsync(second);
        await bob.NoOpAsync(Cancelled);
        Assert.Empty(await node.OkAsync($"user sessions ann@{d}"));
    }

    /// <summary>The session may still answer the commands that were on their way.</summary>
    internal static Task AssertEndedAsync(ImapClient client) => Assert.ThrowsAnyAsync<Exception>(async () =>
    {
        for (var attempt = 0; attempt < 1000; attempt++)
        {
            await client.NoOpAsync(Cancelled);
        }
    });
}

/// <summary>Has a cluster of its own, because it adds a node.</summary>
public sealed class ClusterSessionTests(PostgresNode node) : IClassFixture<PostgresNode>
{
    [Fact]
    [Trait("Tier", "full")]
    public async Task Sessions_of_another_node_are_listed_and_ended_and_a_silent_node_is_named()
    {
        var d = await node.AddTenantAsync();
        await using var b = await node.StartAsync("b");
        using var here = await node.LogInAsync($"ann@{d}");
        using var there = await node.LogInAsync($"ann@{d}", node: b);

        var rows = (await node.OkAsync($"user sessions ann@{d}")).TrimEnd('\n').Split('\n');
        Assert.Equal(["a", "b"], rows.Select(row => row.Split('\t')[1]));
        await node.OkAsync($"user end-sessions ann@{d}");
        await SessionSuite.AssertEndedAsync(here);
        await SessionSuite.AssertEndedAsync(there);
        Assert.Empty(await node.SqlAsync("SELECT node FROM node_answer"));

        using var reset = await node.LogInAsync($"bob@{d}", node: b);
        await node.OkAsync($"user passwd bob@{d} --password another-one");
        await SessionSuite.AssertEndedAsync(reset);

        b.Node.Services.GetRequiredService<NodeQuestions>().Dispose();
        await node.RefusedAsync("did not answer, and may have further sessions: b.", $"user end-sessions ann@{d}");
    }
}
