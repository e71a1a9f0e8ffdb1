using System.Text;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Mailboxes.ObjectStorage;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Objects;
using MailCluster.Shared;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ColdMail;

/// <summary>The steps that the tests of packs share.</summary>
public abstract class PackedStoreSuite(SealingEngine sealing) : StoreSuite(sealing)
{
    private protected static readonly TimeSpan Age = TimeSpan.FromDays(40);

    private readonly Dictionary<string, MailboxId> _mailboxes = [];
    private long _lastNumber;
    private uint _lastUid;

    protected SealingEngine Sealing => sealing;

    private protected BodyStorage Storage => sealing.Storage;

    private protected IObjectStore Objects => Storage.Bucket!.Objects;

    /// <summary>Returns a message that compresses to about three quarters, and that no other number gives.</summary>
    private protected static byte[] Text(uint number, int octets)
    {
        var attachment = new byte[octets];
        new Random((int)number).NextBytes(attachment);
        var text = Convert.ToBase64String(attachment, Base64FormattingOptions.InsertLineBreaks);
        return Encoding.ASCII.GetBytes("Subject: confidential\r\n\r\n" + text)[..octets];
    }

    /// <summary>Starts the node's bodies again with empty caches.</summary>
    private protected Task RestartAsync(long cacheSize = 1 << 30, bool sealsAll = true) => sealing.ConfigureAsync(
        Store, Time, sealing.Options with { PackAfter = Age, PackRate = long.MaxValue, CacheSize = cacheSize },
        sealsAll);

    private protected async Task<MailboxId> MailboxAsync(string user = "alice")
    {
        if (!_mailboxes.TryGetValue(user, out var mailbox))
        {
            mailbox = await Store.AddUserAsync(user);
            _mailboxes[user] = mailbox;
        }

        return mailbox;
    }

    /// <summary>Returns the row of a message that arrives now.</summary>
    private protected StoreOperation.InsertMessage Arrival(MailboxId mailbox, StoreOperation.InsertBody body)
    {
        _lastNumber = MessageNumber.After(new(_lastNumber), Time.GetUtcNow()).Value;
        _lastUid++;
        var message = StoreSteps.Message(mailbox, _lastNumber, body, _lastUid, _lastUid + 1);
        return message with { InternalDate = Time.GetUtcNow() };
    }

    private protected async Task<Mail[]> DeliverAsync(
        int count, int octets = 3000, string user = "alice", DateTimeOffset? date = null)
    {
        var mailbox = await MailboxAsync(user);
        var mail = new List<Mail>();
        var operations = new List<StoreOperation>();
        for (var index = 0; index < count; index++)
        {
            var text = Text(_lastUid, octets);
            var body = await StageAsync(text);
            var message = Arrival(mailbox, body);
            operations.AddRange([body, message with { InternalDate = date ?? message.InternalDate }]);
            mail.Add(new(body.Body, text, message.Number.Value));
        }

        foreach (var some in operations.Chunk(200))
        {
            Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(some));
        }

        return [.. mail];
    }

    /// <summary>Removes the messages, and waits until their bodies are deleted.</summary>
    private protected async Task DeleteAsync(IEnumerable<Mail> mail, string user = "alice")
    {
        _lastUid++;
        var removal = StoreSteps.Removal(_mailboxes[user], _lastUid + 1, [.. mail.Select(static each => each.Number)]);
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(removal));
        Time.Move(TimeSpan.FromHours(25));
        await Engine.SweepAsync(Store);
    }

    private protected Job CreateJob(string name) =>
        new PackJobs(Storage, Time).CreateJobs()
            .Single(job => job.Name == name);

    private protected Task PackAsync() => JobPasses.FinishAsync(CreateJob("mail-packing").Batch, Token);

    private protected Task RewriteAsync() => JobPasses.FinishAsync(CreateJob("pack-rewriting").Batch, Token);

    /// <summary>Lets all mail become cold, and packs it.</summary>
    private protected Task AgeAndPackAsync()
    {
        Time.Move(2 * Age);
        return PackAsync();
    }

    private protected ValueTask<PackTotals> TotalsAsync() =>
        Storage.Bodies.Rows.Engine.ReadAsync(PackRows.ReadTotalsAsync, Token);

    private protected Task<IReadOnlyList<ListedObject>> ListAsync() =>
        Objects.ListAsync(ObjectNames.PrefixOf(Storage.Bucket!.Ownership.Store), null, Token);

    private protected async Task<PackPlace?> PlaceAsync(Mail mail) =>
        (await Storage.Bodies.Rows.FindAsync(mail.Id.Value, 0, 0, Token))!.Pack;

    private protected async Task AssertReadsAsync(params IEnumerable<Mail> all)
    {
        foreach (var mail in all)
        {
            var read = new byte[mail.Octets.Length + 1];
            var count = await Store.Bodies.ReadAsync(mail.Id, 0, read, Token);
            Assert.True(read.AsSpan(0, count).SequenceEqual(mail.Octets));
        }
    }

    private protected async Task<ObjectFault> FaultAsync(Mail mail)
    {
        var failure = await Assert.ThrowsAsync<StoreUnavailableException>(() => AssertReadsAsync(mail));
        return Assert.IsType<ObjectStoreException>(failure.InnerException).Fault;
    }

    private async Task<StoreOperation.InsertBody> StageAsync(byte[] text)
    {
        if (text.Length <= BodyLayout.HeadOctetsMax)
        {
            return new(Store.Bodies.NextId(), text, text.Length, 0);
        }

        var staging = new BodyStaging(Store.Bodies, Store.Committer) { MayBeLocal = true };
        var head = text.AsMemory(0, BodyLayout.HeadOctetsMax);
        var chunks = 0;
        foreach (var chunk in text[head.Length..].Chunk(BodyLayout.ChunkOctets))
        {
            chunks++;
            Assert.Equal(CommitOutcome.Committed, await staging.StageAsync(chunks, chunk, Token));
        }

        Assert.True(await staging.FinishAsync(head));
        return new(staging.Body, head, text.Length, chunks);
    }

    private protected sealed record Mail(BodyId Id, byte[] Octets, long Number);
}
