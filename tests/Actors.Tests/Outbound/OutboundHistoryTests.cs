using MailCluster.Actors.Outbound;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound;

/// <summary>
/// Runs random histories of failing remote servers and process crashes. Every recipient of an accepted message must
/// receive it, or the sender must get a bounce. A failure prints its seed, and MAILCLUSTER_SEED reruns it.
/// </summary>
public sealed class OutboundHistoryTests
{
    private static readonly int Seeds = SeedCount.Of(60);
    private const int Messages = 25;

    private static readonly string[] Domains = ["a.test", "b.test", "c.test"];

    [Fact]
    public void Under_random_faults_every_message_is_delivered_or_bounced()
    {
        foreach (var seed in TestSeed.Range(Seeds))
        {
            try
            {
                Check(seed);
            }
            catch (Exception failure)
            {
                Assert.Fail($"MAILCLUSTER_SEED={seed}: {failure}");
            }
        }
    }

    private static void Check(int seed)
    {
        var random = new Random(seed);
        using var run = new OutboundRun(
            (ulong)seed, new OutboundOptions { IsOn = true, Lifetime = TimeSpan.FromHours(random.Next(1, 30)) });
        run.Hosts.Judge = _ => random.Next(10) switch
        {
            0 or 1 or 2 => new(RecipientFate.Deferred, new RemoteReply(451, "4.3.0", "Later")),
            3 => new(RecipientFate.Refused, new RemoteReply(550, "5.7.1", "No")),
            _ => null,
        };
        var accepted = new List<string>();
        var crashes = 0;
        for (var message = 0; message < Messages; message++)
        {
            string[] to =
            [
                .. Enumerable.Range(0, random.Next(1, 4)).Select(
                    index => $"m{message}.{index}@{Domains[random.Next(Domains.Length)]}"),
            ];
            if (run.Scheduler.Run(() => run.SendAsync(to)) == AcceptVerdict.Committed)
            {
                accepted.AddRange(to);
            }

            run.Scheduler.Advance(TimeSpan.FromMilliseconds(random.Next(30_000)));
            switch (random.Next(8))
            {
                case 0:
                    run.Store.Crash(random.Next(4));
                    run.Start();
                    crashes++;
                    break;
                case 1:
                    run.Store.CommitsToFail = random.Next(3);
                    break;
                case 2:
                    run.Hosts.Silent.Add(Domains[random.Next(Domains.Length)]);
                    break;
                case 3:
                    run.Hosts.Silent.Clear();
                    break;
                case 4:
                    run.Store.Spool.ReadsToFail = random.Next(3);
                    break;
            }
        }

        (run.Store.CommitsToFail, run.Store.Spool.ReadsToFail) = (0, 0);
        run.Scheduler.Advance(TimeSpan.FromDays(4));

        Assert.Empty(run.Store.Spool.Rows);
        var told = string.Join('\n', run.Reports().Where(
            static text => text.Contains("Action: failed", StringComparison.Ordinal)));
        foreach (var address in accepted)
        {
            Assert.True(
                run.Hosts.Taken(address) > 0 || told.Contains(address, StringComparison.Ordinal),
                $"{address} is lost");
        }

        // A message that a server had accepted just before the crash may be sent again.
        Assert.True(run.Hosts.Repeated <= crashes * 10, $"{run.Hosts.Repeated} copies came again");
    }
}
