using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Mailboxes.ObjectStorage;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Spares;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ColdMail;

/// <summary>Tests Store.Objects.CopyLag. Deleting the newest objects gives the bucket of a second site.</summary>
public abstract class SpareSuite(SealingEngine sealing) : PackedStoreSuite(sealing)
{
    private const string CountRows = "SELECT (SELECT count(*) FROM spare_object) + (SELECT count(*) FROM spare_piece)";

    private static readonly TimeSpan Lag = TimeSpan.FromDays(3);

    [Fact]
    public async Task Mail_that_was_packed_continued_rewritten_or_moved_is_read_from_an_older_bucket()
    {
        await UseAsync(Lag, isReadOnly: true);
        var moved = await DeliverAsync(1, 3_000_000, "carol");
        await UseAsync(Lag);
        var continued = await DeliverAsync(2);
        var rewritten = await DeliverAsync(4, user: "bob");
        await AgeAndPackAsync();
        await DeleteAsync(rewritten[1..], "bob");
        await RewriteAsync();
        var later = await DeliverAsync(40, 60_000);
        await AgeAndPackAsync();

        await EmptyBucketAsync();
        await UseAsync(TimeSpan.Zero);

        await AssertReadsAsync([.. moved, .. continued, rewritten[0], .. later]);
        var place = (await PlaceAsync(later[^1]))!;
        Assert.InRange(place.Start, SpareStore.PieceOctets, long.MaxValue);
        Assert.Equal(place.PackOctets, await Objects.SizeAsync(place.Name, Token));
    }

    [Fact]
    public async Task Nothing_is_kept_without_the_setting_or_for_new_mail()
    {
        await UseAsync(Lag);
        await DeliverAsync(1, 300_000);
        await UseAsync(TimeSpan.Zero);
        var mail = await DeliverAsync(1);
        await AgeAndPackAsync();

        Assert.Equal(["0"], await Engine.QueryAsync(CountRows));
        await EmptyBucketAsync();
        await Assert.ThrowsAsync<StoreUnavailableException>(() => AssertReadsAsync(mail));
    }

    [Fact]
    public async Task A_spare_is_dropped_after_the_lag_and_not_during_an_outage()
    {
        var mail = await PackOneAsync();

        Time.Move(Lag - TimeSpan.FromSeconds(1));
        await Storage.Bucket!.Spares.CheckAllSoonAsync(Token);
        await RunJobAsync();
        Assert.Equal(["2"], await Engine.QueryAsync(CountRows));

        Time.Move(TimeSpan.FromSeconds(1));
        await Sealing.DuringOutageAsync(() => Assert.ThrowsAsync<StoreUnavailableException>(() => RunJobAsync()));
        Assert.Equal(["2"], await Engine.QueryAsync(CountRows));

        Time.Move(TimeSpan.FromMinutes(1));
        await RunJobAsync();
        Assert.Equal(["0"], await Engine.QueryAsync(CountRows));
        await AssertReadsAsync(mail);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_missing_or_damaged_object_is_written_again_and_its_lag_starts_again(bool isMissing)
    {
        var mail = await PackOneAsync();
        var pack = Assert.Single(await ListAsync());
        await Objects.DeleteAsync(pack.Name, Token);
        if (!isMissing)
        {
            await Objects.PutAsync(pack.Name, new MemoryStream(new byte[pack.Octets]), Token);
        }

        Time.Move(Lag);
        await RunJobAsync();
        Time.Move(Lag - TimeSpan.FromSeconds(1));
        await RunJobAsync();
        Assert.Equal(["2"], await Engine.QueryAsync(CountRows));

        Time.Move(TimeSpan.FromSeconds(1));
        await RunJobAsync();
        Assert.Equal(["0"], await Engine.QueryAsync(CountRows));
        await AssertReadsAsync(mail);
    }

    [Fact]
    public async Task A_claim_has_missing_objects_written_before_the_lag_is_over()
    {
        await PackOneAsync();
        var before = await ListAsync();
        await EmptyBucketAsync();
        await RunJobAsync();
        Assert.Empty(await ListAsync());

        await Storage.Bucket!.Spares.CheckAllSoonAsync(Token);
        await RunJobAsync();

        Assert.Equal(before, await ListAsync());
    }

    [Fact]
    public async Task An_object_that_was_deleted_on_purpose_is_not_written_again()
    {
        await DeleteAsync(await PackOneAsync());
        Time.Move(Sealing.Options.BackupRetention + TimeSpan.FromHours(1));
        await Storage.MaintainAsync(Token);

        await RunJobAsync();

        Assert.Empty(await ListAsync());
        Assert.Equal(["0"], await Engine.QueryAsync(CountRows));
    }

    [Fact]
    public async Task An_interrupted_spare_is_never_read_or_written_to_the_bucket()
    {
        await UseAsync(Lag);
        var name = ObjectNames.OfPack(Storage.Bucket!.Ownership.Store, 1);
        await Storage.Bodies.Rows.Engine.WriteAsync(
            session => LooseObjects.BeginAsync(session, name, Time.GetUtcNow()), Token);
        await Assert.ThrowsAsync<IOException>(() => Storage.Bucket.Spares.KeepAsync(
            name, SpareStore.PieceOctets + 1,
            static range => range.Start == 0 ? new byte[range.Octets] : throw new IOException("The disk failed."),
            Token));

        Assert.Null(await Objects.GetAsync(name, 0, 1, new MemoryStream(), Token));
        Time.Move(Lag);
        await RunJobAsync();

        Assert.Empty(await ListAsync());
        Assert.Equal(["0"], await Engine.QueryAsync(CountRows));
    }

    private Task UseAsync(TimeSpan lag, bool isReadOnly = false)
    {
        var options = Sealing.Options with
        {
            PackAfter = Age, PackRate = long.MaxValue, CacheSize = 0, CopyLag = lag, ReadOnly = isReadOnly,
        };
        return Sealing.ConfigureAsync(Store, Time, options, sealsAll: true);
    }

    private async Task<Mail[]> PackOneAsync()
    {
        await UseAsync(Lag);
        var mail = await DeliverAsync(1);
        await AgeAndPackAsync();
        return mail;
    }

    private async Task EmptyBucketAsync()
    {
        foreach (var listed in await ListAsync())
        {
            await Objects.DeleteAsync(listed.Name, Token);
        }
    }

    private Task RunJobAsync()
    {
        var gate = new UpgradeGate(static _ => ValueTask.FromResult(true));
        return JobPasses.FinishAsync(new SpareJob(Storage, gate).Create().Batch, Token);
    }
}
