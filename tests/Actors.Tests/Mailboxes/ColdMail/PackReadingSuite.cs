using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Mailboxes.ObjectStorage;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ColdMail;

/// <summary>Tests the requests that packed mail takes, and what a reader and the audit make of a bad pack.</summary>
public abstract class PackReadingSuite(SealingEngine sealing) : PackedStoreSuite(sealing)
{
    [Fact]
    public async Task One_message_takes_one_request_for_its_own_bytes_however_often_it_is_read()
    {
        var mail = await PackedAsync(20);
        await RestartAsync();

        await AssertReadsAsync(mail[7], mail[7]);

        Assert.Equal([(await PlaceAsync(mail[7]))!.Octets], await Sealing.ListPackReadsAsync());
    }

    [Theory]
    [InlineData(1 << 30, 1, 4)]
    [InlineData(1 << 30, 50, 1)]
    [InlineData(0, 1, 6)]
    [InlineData(0, 50, 3)]
    public async Task Many_messages_take_few_requests_in_either_order(long cacheSize, int perRead, int requestsMax)
    {
        var mail = await PackedAsync(500);
        foreach (var order in (Mail[][])[mail, [.. mail.Reverse()]])
        {
            await RestartAsync(cacheSize);
            foreach (var some in order.Chunk(perRead))
            {
                var buffer = new byte[some.Sum(static each => each.Octets.Length)];
                var wanted = Array.ConvertAll(some, static each => new BodyBeginning(each.Id, each.Octets.Length));
                Assert.Equal(some.Length, await Store.Bodies.ReadBeginningsAsync(wanted, buffer, Token));
                Assert.True(buffer.SequenceEqual(some.SelectMany(static each => each.Octets)));
            }

            Assert.InRange((await Sealing.ListPackReadsAsync()).Length, 1, requestsMax);
        }
    }

    [Fact]
    public async Task During_an_outage_cold_mail_is_unavailable_and_recent_mail_is_read()
    {
        var cold = await PackedAsync(2);
        await Sealing.DuringOutageAsync(async () =>
        {
            var recent = (await DeliverAsync(1))[0];
            await AssertReadsAsync(recent);
            Assert.Equal(ObjectFault.Unavailable, await FaultAsync(cold[0]));

            BodyBeginning[] wanted = [new(recent.Id, 10), new(cold[1].Id, 10)];
            Assert.Equal(1, await Store.Bodies.ReadBeginningsAsync(wanted, new byte[20], Token));
            await Assert.ThrowsAsync<StoreUnavailableException>(
                () => Store.Bodies.ReadBeginningsAsync(wanted.AsMemory(1), new byte[10], Token).AsTask());
        });

        await AssertReadsAsync(cold);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_pack_that_is_replaced_and_deleted_just_before_its_read_loses_nothing(bool isAudit)
    {
        var mail = await PackedAsync(5);
        await DeleteAsync(mail[1..]);
        var old = (await PlaceAsync(mail[0]))!.Name;
        Sealing.BeforePackRead = async () =>
        {
            await RewriteAsync();
            await Objects.DeleteAsync(old, Token);
        };

        if (isAudit)
        {
            Assert.Empty((await AuditAsync(isQuick: false)).Findings);
        }

        await AssertReadsAsync(mail[0]);
        Assert.NotEqual(old, (await PlaceAsync(mail[0]))!.Name);
    }

    [Fact]
    public async Task Packing_and_reading_need_no_local_disk()
    {
        await File.WriteAllTextAsync(Sealing.CacheDirectory, "This is not a directory.", Token);

        await AssertReadsAsync(await PackedAsync(10));

        Assert.Equal(10, (await TotalsAsync()).Bodies);
    }

    [Fact]
    public async Task A_node_without_the_object_store_gives_a_temporary_error()
    {
        var mail = await PackedAsync(1);
        await Sealing.ConfigureAsync(Store, Time, null, sealsAll: true);

        Assert.Equal(ObjectFault.Unavailable, await FaultAsync(mail[0]));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Damage_costs_only_the_bodies_that_it_hits_until_the_pack_is_put_back(bool isTruncated)
    {
        var mail = await PackedAsync(10);
        var place = (await PlaceAsync(mail[^1]))!;
        var whole = (await Objects.ReadPackAsync(place.Name, 0, (int)place.PackOctets, Token)).ToArray();
        byte[] damaged = isTruncated ? whole[..^1] : [.. whole[..^1], (byte)~whole[^1]];
        await Objects.PutAsync(place.Name, new MemoryStream(damaged), Token);

        await AssertReadsAsync(mail[..^1]);
        Assert.Equal(ObjectFault.Damaged, await FaultAsync(mail[^1]));
        var finding = Assert.Single((await AuditAsync(isQuick: false)).Findings);
        Assert.Equal((mail[^1].Id.Value, place.Name), (finding.Body.Id, finding.Body.Name));
        Assert.Equal(["alice@example.test"], finding.Mailboxes);
        Assert.Equal(isTruncated ? 10 : 0, (await AuditAsync(isQuick: true)).Findings.Count);

        // Neither job may replace the pack, or putting it back would no longer help.
        await DeleteAsync(mail[..6]);
        var rewriting = CreateJob("pack-rewriting");
        await JobPasses.FinishAsync(rewriting.Batch, Token);
        Assert.Contains("A pack cannot be rewritten", Sealing.Log.ToString());
        var requests = (await Sealing.ListPackReadsAsync()).Length;
        await JobPasses.FinishAsync(rewriting.Batch, Token);
        Assert.Equal(requests, (await Sealing.ListPackReadsAsync()).Length);
        await DeliverAsync(1);
        await AgeAndPackAsync();
        Assert.Equal(place, await PlaceAsync(mail[^1]));
        Assert.Equal(5, (await TotalsAsync()).Bodies);

        await Objects.PutAsync(place.Name, new MemoryStream(whole), Token);
        await AssertReadsAsync(mail[6..]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_audit_names_a_missing_pack_and_the_missing_object_of_a_packed_body(bool isQuick)
    {
        await RestartAsync();
        var large = await DeliverAsync(2, 300_000);
        var ofBob = await DeliverAsync(2, user: "bob");
        await AgeAndPackAsync();
        var intact = await AuditAsync(isQuick);
        Assert.Equal((4, 0), (intact.Bodies, intact.Findings.Count));

        var row = await Storage.Bodies.Rows.FindAsync(large[0].Id.Value, 0, 0, Token);
        await Objects.DeleteAsync(row!.Name!, Token);
        await Objects.DeleteAsync((await PlaceAsync(ofBob[0]))!.Name, Token);

        var audit = await AuditAsync(isQuick);
        Assert.Equal(1, audit.Bodies);
        Assert.Equal(
            [large[0].Id.Value, ofBob[0].Id.Value, ofBob[1].Id.Value],
            audit.Findings.Select(static finding => finding.Body.Id).Order());
        Assert.All(audit.Findings, static finding => Assert.Equal(ObjectFault.Missing, finding.Fault));
        Assert.Equal(ObjectFault.Missing, await FaultAsync(ofBob[0]));
    }

    private async Task<Mail[]> PackedAsync(int count)
    {
        await RestartAsync();
        var mail = await DeliverAsync(count);
        await AgeAndPackAsync();
        return mail;
    }

    /// <summary>Returns the sum of all steps.</summary>
    private async Task<WalkStep> AuditAsync(bool isQuick)
    {
        var sum = new WalkStep(0, 0, [], 0, []);
        while (sum.Next is { } after)
        {
            var step = await new PackAudit(Storage, isQuick, Time).StepAsync(after, long.MaxValue, Token);
            sum = step with { Done = [.. sum.Done, .. step.Done], Findings = [.. sum.Findings, .. step.Findings] };
        }

        return sum;
    }
}
