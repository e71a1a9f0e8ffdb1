using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Mailboxes.ColdMail;
using MailCluster.Actors.Tests.Mailboxes.ObjectStorage;
using MailCluster.Objects;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Repair;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.Repair;

/// <summary>Invariant I19: a missing or damaged object is only suspected until its loss is confirmed.</summary>
public abstract class BodyFaultSuite(SealingEngine sealing) : PackedStoreSuite(sealing)
{
    private static readonly AuditOptions Full = new(IsQuick: false, WalkPace.Unlimited);

    [Fact]
    public async Task A_missing_pack_becomes_a_loss_after_a_day_and_takes_its_unread_bodies_with_it()
    {
        var mail = await PackedAsync(3);
        await TakeAwayAsync((await PlaceAsync(mail[0]))!.Name);

        Assert.Equal(FaultState.Suspected, await StateAsync(mail[0]));
        await WatchAsync(TimeSpan.FromHours(23.5));
        Assert.Equal(FaultState.Lasting, await StateAsync(mail[0]));
        Assert.Equal(new(Suspected: 3, Lost: 0), await Storage.Faults.CountAsync(Token));

        await WatchAsync(TimeSpan.FromHours(1.5));
        Assert.Equal(FaultState.Lost, await StateAsync(mail[2]));
        Assert.Equal(new(Suspected: 0, Lost: 3), await Storage.Faults.CountAsync(Token));
    }

    [Fact]
    public async Task The_time_in_which_the_bucket_is_unhealthy_or_unwatched_does_not_count()
    {
        var mail = await PackedAsync(1);
        await TakeAwayAsync((await PlaceAsync(mail[0]))!.Name);
        Assert.Equal(FaultState.Suspected, await StateAsync(mail[0]));

        var putMarkerBack = await TakeAwayAsync(ObjectStores.MarkerName);
        for (var minutes = 0; minutes < 25 * 60; minutes += 9)
        {
            await Assert.ThrowsAsync<StoreUnavailableException>(CheckAsync);
            Time.Move(TimeSpan.FromMinutes(9));
        }

        await putMarkerBack();
        for (var day = 0; day < 30; day++)
        {
            Time.Move(TimeSpan.FromDays(1));
            await CheckAsync();
        }

        Assert.Equal(FaultState.Suspected, await StateAsync(mail[0]));
    }

    [Fact]
    public async Task One_successful_check_ends_a_suspicion_and_a_confirmed_loss()
    {
        var mail = await PackedAsync(2);
        var name = (await PlaceAsync(mail[0]))!.Name;
        var putBack = await TakeAwayAsync(name);
        await AuditAsync(Full with { ConfirmsLosses = true });
        Assert.Equal(FaultState.Lost, await StateAsync(mail[0]));

        await putBack();
        await WatchAsync(TimeSpan.FromHours(1));
        Assert.Equal(new(0, 0), await Storage.Faults.CountAsync(Token));

        await TakeAwayAsync(name);
        Assert.Equal(FaultState.Suspected, await StateAsync(mail[0]));
    }

    [Fact]
    public async Task An_audit_only_suspects_until_it_is_told_to_confirm()
    {
        var large = (await PackedAsync(2, 300_000))[0];
        var putBack = await TakeAwayAsync(await ObjectOfAsync(large));

        Assert.Equal([FindingStatus.Suspected], await AuditAsync(Full));
        Assert.Equal(FaultState.Suspected, await StateAsync(large));
        Assert.Equal([FindingStatus.Lost], await AuditAsync(Full with { ConfirmsLosses = true }));
        Assert.Equal(FaultState.Lost, await StateAsync(large));

        await putBack();
        Assert.Empty(await AuditAsync(Full with { IsQuick = true }));
        await CheckAsync();
        Assert.Equal(new(0, 0), await Storage.Faults.CountAsync(Token));
    }

    [Fact]
    public async Task No_loss_is_confirmed_while_the_owner_file_is_missing_too()
    {
        var mail = await PackedAsync(1);
        await TakeAwayAsync((await PlaceAsync(mail[0]))!.Name);
        await TakeAwayAsync(ObjectStores.MarkerName);

        await Assert.ThrowsAsync<StoreUnavailableException>(() => AuditAsync(Full with { ConfirmsLosses = true }));

        Assert.Equal(0, (await Storage.Faults.CountAsync(Token)).Lost);
    }

    [Fact]
    public async Task A_quick_audit_confirms_only_the_bodies_that_a_truncation_has_hit_and_clears_no_damage()
    {
        var mail = await PackedAsync(5);
        var name = (await PlaceAsync(mail[0]))!.Name;
        var whole = await DownloadAsync(name);
        await Objects.PutAsync(name, new MemoryStream(whole[..^1]), Token);

        Assert.Equal([FindingStatus.Lost], await AuditAsync(Full with { IsQuick = true, ConfirmsLosses = true }));
        Assert.Equal(new(Suspected: 0, Lost: 1), await Storage.Faults.CountAsync(Token));

        await Objects.PutAsync(name, new MemoryStream([.. whole[..^1], (byte)~whole[^1]]), Token);
        Assert.Empty(await AuditAsync(Full with { IsQuick = true }));
        await CheckAsync();
        Assert.Equal(FaultState.Lost, await StateAsync(mail[^1]));
    }

    [Fact]
    public async Task A_lost_object_stays_lost_during_a_short_fault_of_its_pack()
    {
        var large = (await PackedAsync(1, 300_000))[0];
        await TakeAwayAsync(await ObjectOfAsync(large));
        await AuditAsync(Full with { ConfirmsLosses = true });

        var putPackBack = await TakeAwayAsync((await PlaceAsync(large))!.Name);
        Assert.Equal(FaultState.Lost, await StateAsync(large));
        await AuditAsync(Full);
        await WatchAsync(TimeSpan.FromHours(1));
        await putPackBack();

        Assert.Equal(FaultState.Lost, await StateAsync(large));
    }

    [Fact]
    public async Task The_fault_of_a_deleted_body_is_forgotten()
    {
        var mail = await PackedAsync(2);
        await TakeAwayAsync((await PlaceAsync(mail[0]))!.Name);
        await AuditAsync(Full);

        await DeleteAsync(mail[..1]);
        await CheckAsync();

        Assert.Equal(new(Suspected: 1, Lost: 0), await Storage.Faults.CountAsync(Token));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(long.MaxValue, 2)]
    public async Task The_background_audit_finds_unread_faults_once_in_each_interval(long rate, long found)
    {
        await RestartAsync(cacheSize: 0);
        var mail = await DeliverAsync(2, 300_000);
        var options = Sealing.Options with { AuditRate = rate };
        var job = new BackgroundAudit(Storage, options, TimeProvider.System).CreateJob();
        var position = await FinishAsync(job, "");

        await TakeAwayAsync(await ObjectOfAsync(mail[0]));
        var altered = await ObjectOfAsync(mail[1]);
        var content = await DownloadAsync(altered);
        content[0] ^= 1;
        await Objects.PutAsync(altered, new MemoryStream(content), Token);
        Assert.Equal(position, await FinishAsync(job, position));
        Assert.Equal(new(0, 0), await Storage.Faults.CountAsync(Token));

        await FinishAsync(job, "ended:1000000000");
        Assert.Equal(new(Suspected: found, Lost: 0), await Storage.Faults.CountAsync(Token));
    }

    private static async Task<string> FinishAsync(Job job, string position)
    {
        var step = JobStep.More(position);
        while (step.IsMore)
        {
            step = await job.Batch(step.Position, Token);
        }

        return step.Position;
    }

    private async Task<Mail[]> PackedAsync(int count, int octets = 3000)
    {
        await RestartAsync(cacheSize: 0);
        var mail = await DeliverAsync(count, octets);
        await AgeAndPackAsync();
        return mail;
    }

    private async Task<string> ObjectOfAsync(Mail mail) =>
        (await Storage.Bodies.Rows.FindAsync(mail.Id.Value, 0, 0, Token))!.Name!;

    private async Task<byte[]> DownloadAsync(string name) =>
        (await Objects.ReadPackAsync(name, 0, (int)(await Objects.SizeAsync(name, Token))!, Token)).ToArray();

    /// <summary>Deletes an object, and returns the call that puts it back.</summary>
    private async Task<Func<Task>> TakeAwayAsync(string name)
    {
        var content = await DownloadAsync(name);
        await Objects.DeleteAsync(name, Token);
        return () => Objects.PutAsync(name, new MemoryStream(content), Token);
    }

    private async Task<FaultState> StateAsync(Mail mail)
    {
        var failure = await Assert.ThrowsAsync<StoreUnavailableException>(() => AssertReadsAsync(mail));
        Assert.True(failure.IsBodyUnreadable(), failure.Message);
        return ((ObjectStoreException)failure.InnerException!).State;
    }

    private Task<string> CheckAsync() =>
        FinishAsync(Storage.Faults.CreateJobs().Single(static job => job.Name == "body-fault-check"), "");

    /// <summary>Lets time pass while the job runs just often enough for it to count.</summary>
    private async Task WatchAsync(TimeSpan duration)
    {
        var gap = FaultChecker.UnwatchedMax * 0.9;
        for (var passed = TimeSpan.Zero; passed < duration; passed += gap)
        {
            await CheckAsync();
            Time.Move(gap);
        }

        await CheckAsync();
    }

    private async Task<List<FindingStatus?>> AuditAsync(AuditOptions options)
    {
        List<FindingStatus?> found = [];
        for (AuditPosition? position = default(AuditPosition); position is not null;)
        {
            var step = await new BodyAudit(Storage, options, Time).StepAsync(position.Value, Token);
            found.AddRange(step.Walked.Findings.Select(static finding => finding.Status));
            position = step.Next;
        }

        return found;
    }
}
