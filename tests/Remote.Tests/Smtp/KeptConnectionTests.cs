using MailCluster.Actors.Outbound;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

public sealed class KeptConnectionTests
{
    private static readonly (RecipientFate, int, string)[] Taken = [(RecipientFate.Taken, 250, "2.0.0")];

    [Fact]
    public async Task Messages_of_several_domains_share_a_connection_which_ends_with_QUIT()
    {
        await using var host = Taking();
        var outside = new Outside().To(host.Port);
        await using (outside)
        {
            for (var i = 0; i < 5; i++)
            {
                var mail = outside.Mail() with { Queue = new QueueKey($"domain{i}.test", new TenantId(i)) };
                Assert.Equal(Taken, (await outside.SendAsync(mail)).Fates());
            }

            Assert.Equal((1, 4), (host.Connections, outside.Count("connections_reused")));
            Assert.Equal(1, outside.Count("connections_open"));
        }

        Assert.Equal("QUIT", host.Lines.Last());
        Assert.Equal(0, outside.Count("connections_open"));
    }

    [Fact]
    public async Task Another_TLS_demand_or_login_needs_another_connection()
    {
        await using var host = Taking();
        await using var outside = new Outside().To(host.Port);
        await outside.SendAsync();
        await using var other = new Outside().To(host.Port, TlsDemand.Never.Instance);
        await other.SendAsync();
        Assert.Equal(2, host.Connections);
        var one = new RemoteHost("mx", 25, [], new TlsDemand.Verified(["a", "b"]));
        var same = one with { Tls = new TlsDemand.Verified(["a", "b"]) };
        Assert.Equal(new Remote.Smtp.HostKey(one, one.Tls), new Remote.Smtp.HostKey(same, same.Tls));
        Assert.NotEqual(
            new Remote.Smtp.HostKey(one, one.Tls),
            new Remote.Smtp.HostKey(one with { Login = new RemoteLogin("u", "p") }, one.Tls));
    }

    [Fact]
    public async Task A_connection_ends_after_its_number_of_messages()
    {
        await using var host = Taking();
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with { MessagesMax = 2 };
        for (var i = 0; i < 4; i++)
        {
            Assert.Equal(Taken, (await outside.SendAsync()).Fates());
        }

        Assert.Equal(2, host.Connections);
    }

    [Theory]
    [InlineData("")]
    [InlineData("421 4.4.2 idle for too long\r\n")]
    public async Task A_dead_pooled_connection_is_replaced_without_failing_the_message(string farewell)
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync("PIPELINING");
            for (var i = 0; i < 3; i++)
            {
                await peer.HearAsync();
            }

            await peer.SayAsync("250 ok\r\n250 ok\r\n354 go\r\n");
            await peer.HearMessageAsync();
            await peer.SayAsync("250 ok\r\n");
            if (farewell.Length > 0)
            {
                await peer.HearAsync();
                await peer.SayAsync(farewell);
            }
        });
        await using var outside = new Outside().To(host.Port);
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(Taken, (await outside.SendAsync()).Fates());
        }

        Assert.Equal((3, 0), (host.Connections, outside.Count("unknown_ends")));
    }

    [Fact]
    public async Task A_host_that_wants_RSET_between_messages_gets_it_from_then_on()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            var isFresh = true;
            while (true)
            {
                var line = await peer.HearAsync();
                if (line == "DATA")
                {
                    await peer.SayAsync("354 go\r\n");
                    await peer.HearMessageAsync();
                    isFresh = false;
                }

                isFresh |= line == "RSET";
                await peer.SayAsync(
                    line.StartsWith("MAIL", StringComparison.Ordinal) && !isFresh
                        ? "503 5.5.1 sender already given\r\n" : "250 ok\r\n");
            }
        });
        await using var outside = new Outside().To(host.Port);
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(Taken, (await outside.SendAsync()).Fates());
        }

        Assert.Equal((1, 2), (host.Connections, host.Lines.Count(static line => line == "RSET")));
    }

    [Fact]
    public async Task An_idle_connection_ends_with_QUIT_after_its_time()
    {
        var quit = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("354 go\r\n");
            await peer.HearMessageAsync();
            await peer.SayAsync("250 ok\r\n");
            Assert.Equal("QUIT", await peer.AnswerAsync("221 bye\r\n"));
            quit.SetResult();
        });
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with { IdleMax = TimeSpan.FromMilliseconds(100) };
        Assert.Equal(Taken, (await outside.SendAsync()).Fates());
        await quit.Task.WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
    }

    [Theory]
    [InlineData(1, 1000)]
    [InlineData(20, 1)]
    public async Task Transfers_wait_for_the_connection_of_a_full_host(int perHost, int ofNode)
    {
        await using var host = Taking();
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with { ConnectionsPerHostMax = perHost, ConnectionsMax = ofNode };
        var all = await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => outside.SendAsync()));
        Assert.All(all, static end => Assert.Equal(Taken, end.Fates()));
        Assert.Equal(1, host.Connections);
    }

    [Fact]
    public async Task At_the_connection_limit_an_idle_connection_is_closed_for_another_host()
    {
        await using var one = Taking();
        await using var two = Taking();
        await using var outside = new Outside().To(one.Port);
        outside.Options = outside.Options with { ConnectionsMax = 1 };
        Assert.Equal(Taken, (await outside.SendAsync()).Fates());
        outside.Forget().To(two.Port);
        Assert.Equal(Taken, (await outside.SendAsync()).Fates());
        Assert.Equal(("QUIT", 1), (one.Lines.Last(), outside.Count("connections_open")));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(0)]
    public async Task A_transfer_is_deferred_when_the_wait_or_the_queue_is_too_long(int waitingMax)
    {
        var isBusy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var mayEnd = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            isBusy.TrySetResult();
            await mayEnd.Task;
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with
        {
            ConnectionsPerHostMax = 1, WaitingMax = waitingMax, FreeConnectionMax = TimeSpan.FromMilliseconds(100),
        };
        var first = outside.SendAsync();
        await isBusy.Task;
        Assert.Equal("4.4.5", Assert.IsType<TransferEnd.NotTried>(await outside.SendAsync()).Why.Status);
        mayEnd.SetResult();
        Assert.Equal(Taken, (await first).Fates());
    }

    [Fact]
    public async Task Draining_lets_transfers_end_and_takes_no_new_ones()
    {
        var isBusy = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var mayEnd = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            isBusy.TrySetResult();
            await mayEnd.Task;
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port);
        var running = outside.SendAsync();
        await isBusy.Task;
        var end = outside.Transport.DisposeAsync();
        Assert.Equal("4.3.2", Assert.IsType<TransferEnd.NotTried>(await outside.SendAsync()).Why.Status);
        mayEnd.SetResult();
        Assert.Equal(Taken, (await running).Fates());
        await end;
        Assert.Equal(0, outside.Count("connections_open"));
    }

    [Fact]
    public async Task Draining_ends_transfers_whose_host_does_not_answer()
    {
        await using var host = new ScriptedHost(static peer => peer.StayAsync());
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with { DrainMax = TimeSpan.FromMilliseconds(100) };
        var running = outside.SendAsync();
        await outside.Transport.DisposeAsync();
        Assert.IsType<TransferEnd.Unreachable>(await running);
        Assert.Equal(0, outside.Count("connections_open"));
    }

    /// <summary>
    /// Whenever the server closes its connections, the reported deliveries must match what it accepted, and every
    /// unanswered end of data must be counted.
    /// </summary>
    [Fact]
    public async Task A_host_that_closes_at_random_loses_and_doubles_nothing()
    {
        var seed = TestSeed.Get();
        TestContext.Current.TestOutputHelper?.WriteLine($"MAILCLUSTER_SEED={seed}");
        var (taken, leftOpen) = (0, 0);
        await using var host = new ScriptedHost(async peer =>
        {
            var random = new Random(seed + peer.Number);
            await peer.GreetAsync();
            while (random.Next(20) > 0)
            {
                var line = await peer.HearAsync();
                if (line == "DATA")
                {
                    await peer.SayAsync("354 go\r\n");
                    await peer.HearMessageAsync();
                    if (random.Next(10) == 0)
                    {
                        Interlocked.Increment(ref leftOpen);
                        return;
                    }

                    Interlocked.Increment(ref taken);
                }

                await peer.SayAsync("250 2.0.0 ok\r\n");
            }
        });
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with { ConnectionsPerHostMax = 5, MessagesMax = 7 };
        var ends = await Task.WhenAll(Enumerable.Range(0, 400).Select(_ => outside.SendAsync()));
        Assert.Equal(taken, ends.Count(static end =>
            end is TransferEnd.Answered { Recipients: [{ Fate: RecipientFate.Taken }] }));
        Assert.Equal(leftOpen, outside.Count("unknown_ends"));
        await outside.Transport.DisposeAsync();
        Assert.Equal(0, outside.Count("connections_open"));
    }

    private static ScriptedHost Taking() => new(static async peer =>
    {
        await peer.GreetAsync();
        await peer.TakeAllAsync();
    });
}
