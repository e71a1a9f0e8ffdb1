using Xunit;

namespace MailCluster.Integration.MailModel;

/// <summary>Tests what the model's receiver never does: an archive that refuses mail, or sends it back.</summary>
[Trait("Group", "quick")]
public sealed class RemoteArchiveTests
{
    [Fact]
    [Trait("Tier", "full")]
    public async Task A_refused_copy_is_held_and_the_bounce_for_another_recipient_does_not_name_it()
    {
        await using ModelNode node = new();
        ModelHost host = await SetUpAsync(node, "gone@vault.test");
        string alias = $"info@{host.Tenants[0].Domain}";
        await node.CallAsync(HttpMethod.Put, $"aliases/{alias}", new { targets = (string[])[host.UnknownAddress] });

        await node.SendAsync(ModelMessage.FromOutside(host, 0, [alias]));

        List<QueueEntry> queued = await WaitForQueueAsync(node, queue => queue is [{ Held: not null }]);
        Assert.Equal("gone@vault.test", queued[0].Recipient);
        SeenMail bounce = Assert.Single(node.SentFor(host.Seed));
        Assert.Equal("x@pass.test", bounce.Recipient);
        Assert.True(bounce.Mentions(alias) && !bounce.Mentions("vault") && !bounce.Mentions("archive"), bounce.Text);
    }

    [Fact]
    public async Task A_copy_that_comes_back_is_archived_once_more_and_other_content_always()
    {
        await using ModelNode node = new();
        ModelHost host = await SetUpAsync(node, "all@vault.test");
        string[] to = [$"postmaster@{host.Tenants[0].Domain}"];
        string filler = string.Concat(Enumerable.Repeat(new string('x', 98) + "\r\n", 3000));

        async Task<string> SendAsync(string text, int copies)
        {
            ModelMessage message = ModelMessage.FromOutside(host, 0, to, text);
            await node.SendAsync(message);
            Assert.Equal(to, message.Accepted);
            await WaitForQueueAsync(node, queue => queue.Count == 0);
            Assert.Equal(copies, node.SentFor(host.Seed).Count);
            return node.SentFor(host.Seed)[^1].Text;
        }

        string first = await SendAsync(ModelMessage.FromOutside(host, 0, to).Text + filler, 1);
        string second = await SendAsync(first, 2);
        await SendAsync(second, 2);
        await SendAsync(second[..^3] + "y\r\n", 3);
    }

    private static async Task<List<QueueEntry>> WaitForQueueAsync(ModelNode node, Predicate<List<QueueEntry>> isDone)
    {
        using CancellationTokenSource deadline = new(TimeSpan.FromMinutes(1));
        using PeriodicTimer polls = new(TimeSpan.FromMilliseconds(50));
        List<QueueEntry> queue;
        while (!isDone(queue = await node.ListAsync<QueueEntry>("queue?")))
        {
            await polls.WaitForNextTickAsync(deadline.Token);
        }

        return queue;
    }

    private static async Task<ModelHost> SetUpAsync(ModelNode node, string address)
    {
        ModelHost host = new(1, new Random(1));
        string domain = host.Tenants[0].Domain;
        await node.AddDomainAsync(domain, domain);
        await node.CallAsync(HttpMethod.Put, $"tenants/{domain}/archive", new { address });
        return host;
    }
}
