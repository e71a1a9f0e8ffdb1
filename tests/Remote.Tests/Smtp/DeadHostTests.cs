using System.Net;
using MailCluster.Actors.Outbound;
using MailCluster.Remote.Tests.Dns;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

/// <summary>Tests which addresses are tried, and in what order, when some of them are unreachable.</summary>
public sealed class DeadHostTests
{
    /// <summary>
    /// The loopback broadcast address. A TCP connect fails with "network unreachable" without sending a packet.
    /// </summary>
    private static readonly IPAddress NoNetwork = IPAddress.Parse("127.255.255.255");

    [Fact]
    public async Task An_unroutable_address_does_not_count_as_an_attempt()
    {
        await using var host = new ScriptedHost(TakeAsync);
        await using var outside = new Outside().To(host.Port, addresses: [NoNetwork, IPAddress.Loopback]);
        outside.Options = outside.Options with { AddressesMax = 1 };

        AssertTaken(await outside.SendAsync());
    }

    [Fact]
    public async Task The_backup_is_reached_after_more_dead_addresses_than_the_attempt_limit()
    {
        await using var backup = new ScriptedHost(TakeAsync);
        await using var outside = new Outside()
            .To(backup.Port, addresses: Refusing(10, 4)).To(backup.Port, addresses: Refusing(20, 4))
            .To(backup.Port, addresses: Refusing(30, 4)).To(backup.Port);

        AssertTaken(await outside.SendAsync());
        Assert.Equal(4 + 1 + 1, outside.Count("connections_failed:refused"));
    }

    [Fact]
    public async Task The_next_attempt_begins_with_the_addresses_that_were_left_out()
    {
        await using var host = new ScriptedHost(TakeAsync);
        var time = new MovedTime();
        await using var outside = new Outside { Time = time }
            .To(host.Port, addresses: [.. Refusing(10, 5), IPAddress.Loopback]);
        Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync());
        time.Move(TimeSpan.FromHours(2));

        AssertTaken(await outside.SendAsync());
    }

    [Fact]
    public async Task A_silent_first_host_is_passed_over_until_one_message_finds_that_it_is_back()
    {
        var time = new MovedTime();
        var (probed, back) = (new TaskCompletionSource(), new TaskCompletionSource());
        await using var first = new ScriptedHost(async peer =>
        {
            if (peer.Number == 1)
            {
                await peer.SayAsync("220 mx.example.test\r\n");
                await peer.HearAsync();
                time.Move(TimeSpan.FromMinutes(6));
                await peer.StayAsync();
                return;
            }

            if (peer.Number == 2)
            {
                probed.SetResult();
                await back.Task.WaitAsync(TimeSpan.FromSeconds(10));
            }

            await TakeAsync(peer);
        });
        await using var second = new ScriptedHost(TakeAsync);
        await using var outside = new Outside { Time = time }.To(first.Port).To(second.Port);
        AssertTaken(await outside.SendAsync());
        AssertTaken(await outside.SendAsync());
        Assert.Equal((1, 2), (first.Connections, Messages(second)));

        time.Move(TimeSpan.FromMinutes(5));
        var probe = outside.SendAsync();
        await probed.Task;
        AssertTaken(await outside.SendAsync());
        back.SetResult();
        AssertTaken(await probe);
        AssertTaken(await outside.SendAsync());

        Assert.Equal((2, 3), (Messages(first), Messages(second)));
    }

    [Fact]
    public async Task A_dead_host_is_still_tried_when_the_next_one_is_this_server()
    {
        await using var ourselves = new ScriptedHost(TakeAsync);
        await using var farther = new ScriptedHost(TakeAsync);
        await using var outside = new Outside()
            .To(ourselves.Port, addresses: Refusing(10, 1)).To(ourselves.Port).To(farther.Port);
        outside.Options = outside.Options with { OwnNames = ["mx.example.test"] };

        Assert.Equal("4.4.6", Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync()).Reply.Status);
        Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync());

        Assert.Equal((2, 0), (outside.Count("connections_failed:refused"), farther.Connections));
    }

    /// <summary>
    /// Returns loopback addresses that refuse connections, because test servers listen only on 127.0.0.1.
    /// </summary>
    private static IPAddress[] Refusing(int from, int count) =>
        [.. Enumerable.Range(from, count).Select(static last => new IPAddress([127, 0, 0, (byte)last]))];

    private static async Task TakeAsync(ScriptedHost.Peer peer)
    {
        await peer.GreetAsync();
        await peer.TakeAllAsync();
    }

    private static int Messages(ScriptedHost host) => host.Lines.Count(static line => line == "DATA");

    private static void AssertTaken(TransferEnd end) => Assert.Equal(RecipientFate.Taken, end.Fates()[0].Fate);
}
