using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Mailboxes.ObjectStorage;
using MailCluster.Storage.Repair;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ColdMail;

/// <summary>Tests the earlier places of packed bodies, and the repair from them.</summary>
public abstract class RepairSuite(SealingEngine sealing) : PackedStoreSuite(sealing)
{
    [Fact]
    public async Task Bodies_of_a_lost_pack_are_repaired_from_the_pack_two_before_it_and_packed_again()
    {
        await RestartAsync();
        Mail[] old = [.. await DeliverAsync(3), .. await DeliverAsync(1, 300_000)];
        await AgeAndPackAsync();
        var second = await ContinuePackAsync();
        var secondPack = (await PlaceAsync(second))!.Name;
        var third = await ContinuePackAsync();
        Assert.NotEqual(secondPack, (await PlaceAsync(old[0]))!.Name);
        await Objects.DeleteAsync(secondPack, Token);
        await Objects.DeleteAsync((await PlaceAsync(third))!.Name, Token);

        foreach (var mail in old)
        {
            Assert.True(await TryRepairAsync(mail));
        }

        Assert.False(await TryRepairAsync(third));
        await RestartAsync();
        await AssertReadsAsync(old);
        await PackAsync();
        var places = await Task.WhenAll(old.Select(PlaceAsync));
        Assert.All(places, Assert.NotNull);
        await RestartAsync();
        await AssertReadsAsync(old);
    }

    [Fact]
    public async Task A_body_is_repaired_from_the_sparse_pack_that_was_rewritten()
    {
        await RestartAsync();
        var mail = await DeliverAsync(5);
        await AgeAndPackAsync();
        await DeleteAsync(mail[..4]);
        await RewriteAsync();
        await Objects.PutAsync((await PlaceAsync(mail[4]))!.Name, new MemoryStream(new byte[4000]), Token);

        Assert.True(await TryRepairAsync(mail[4]));

        await AssertReadsAsync(mail[4]);
        Assert.Equal(0, (await TotalsAsync()).Packs);
    }

    [Fact]
    public async Task A_readable_body_and_one_whose_earlier_pack_is_damaged_stay_where_they_are()
    {
        await RestartAsync();
        var mail = (await DeliverAsync(1))[0];
        await AgeAndPackAsync();
        var earlier = (await PlaceAsync(mail))!;
        await ContinuePackAsync();
        var present = (await PlaceAsync(mail))!;
        Assert.False(await TryRepairAsync(mail));

        await Objects.DeleteAsync(present.Name, Token);
        await Objects.PutAsync(earlier.Name, new MemoryStream(new byte[earlier.PackOctets]), Token);

        Assert.False(await TryRepairAsync(mail));
        Assert.Equal(present, await PlaceAsync(mail));
    }

    [Fact]
    public async Task An_outage_fails_the_repair()
    {
        await RestartAsync();
        var mail = (await DeliverAsync(1))[0];
        await AgeAndPackAsync();
        await ContinuePackAsync();

        await Sealing.DuringOutageAsync(
            () => Assert.ThrowsAsync<StoreUnavailableException>(() => TryRepairAsync(mail)));

        Assert.NotNull(await PlaceAsync(mail));
    }

    [Fact]
    public async Task Earlier_places_are_forgotten_when_their_pack_is_deleted()
    {
        await RestartAsync();
        await DeliverAsync(2);
        await AgeAndPackAsync();
        await ContinuePackAsync();
        Time.Move(Sealing.Options.BackupRetention / 2);
        Assert.Equal(0, await Storage.Bucket!.Collector.DeleteAsync(Token));
        Assert.Equal(["32"], await Engine.QueryAsync("SELECT length(places) FROM replaced_pack"));

        Time.Move(Sealing.Options.BackupRetention);

        Assert.Equal(1, await Storage.Bucket.Collector.DeleteAsync(Token));
        Assert.Empty(await Engine.QueryAsync("SELECT name FROM replaced_pack"));
    }

    /// <summary>Packs one more message, which replaces the mailbox's small pack.</summary>
    private async Task<Mail> ContinuePackAsync()
    {
        var mail = await DeliverAsync(1);
        await AgeAndPackAsync();
        return mail[0];
    }

    private Task<bool> TryRepairAsync(Mail mail) =>
        new BodyRepair(Storage.Bodies.Rows, Objects, Storage.Keys, Time).TryEarlierPlacesAsync(mail.Id.Value, Token);
}
