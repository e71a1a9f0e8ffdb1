using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

/// <summary>Tests every store's cache of data parsed from messages.</summary>
public abstract class MessageCacheSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private static readonly TimeSpan UnreferencedFor = TimeSpan.FromDays(1);

    [Fact]
    public async Task A_cache_entry_is_stored_once_per_kind_and_survives_a_crash()
    {
        var mailbox = await Store.AddUserAsync();
        BodyId[] bodies = new BodyId[40];
        for (var i = 0; i < bodies.Length; i++)
        {
            bodies[i] = (await Store.DeliverAsync(mailbox, i + 1)).Body;
        }

        await Store.MessageCache.WriteAsync(
            [.. bodies.Select((body, i) => new CachedOctets(body, CachedText.Envelope, [(byte)i, 0, 255]))], Token);
        await Store.MessageCache.WriteAsync(
            [new(bodies[3], CachedText.Envelope, [9]), new(bodies[3], CachedText.BodyStructure, [])], Token);
        await CrashAsync();

        var heads = await Store.MessageCache.ReadAsync(CachedText.Envelope, [.. bodies[2..], new(999_999)], Token);
        Assert.Equal(bodies[2..], heads.Select(head => head.Body).Order(Comparer<BodyId>.Create(
            (left, right) => left.Value.CompareTo(right.Value))));
        Assert.All(heads, head => Assert.Equal([(byte)Array.IndexOf(bodies, head.Body), 0, 255], head.Octets));
        var structures = await Store.MessageCache.ReadAsync(CachedText.BodyStructure, bodies, Token);
        Assert.Empty(Assert.Single(structures).Octets);
        Assert.Empty(await Store.MessageCache.ReadAsync(CachedText.Envelope, [], Token));
    }

    [Fact]
    public async Task A_cache_entry_is_deleted_with_its_message_and_not_stored_for_a_removed_one()
    {
        var mailbox = await Store.AddUserAsync();
        var body = (await Store.DeliverAsync(mailbox, 1)).Body;
        await Store.MessageCache.WriteAsync([new(body, CachedText.Envelope, [1])], Token);
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(StoreSteps.Removal(mailbox, 3, 1)));
        Time.Move(UnreferencedFor + TimeSpan.FromDays(1));
        await Engine.SweepAsync(Store);
        Time.Move(UnreferencedFor + TimeSpan.FromDays(1));
        await Engine.SweepAsync(Store);
        Assert.False(await Store.Bodies.ExistsAsync(body, Token));
        Assert.Empty(await Store.MessageCache.ReadAsync(CachedText.Envelope, [body], Token));

        await Store.MessageCache.WriteAsync([new(body, CachedText.Envelope, [1])], Token);
        Assert.Empty(await Store.MessageCache.ReadAsync(CachedText.Envelope, [body], Token));
    }
}
