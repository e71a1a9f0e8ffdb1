using MailCluster.Actors.Storage;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Outbound;

/// <summary>Tests how every store handles DKIM signing keys.</summary>
public abstract class SigningKeySuite(IStoreEngine engine) : StoreSuite(engine)
{
    private const string Umlaut = "xn--bcher-kva.example";

    [Fact]
    public async Task Keys_of_a_domain_come_back_newest_first_also_after_a_crash()
    {
        var old = Key("old");
        var young = Key("new") with
        {
            Made = old.Made + TimeSpan.FromDays(1), Algorithm = "ed25519-sha256", IsActive = false,
        };
        Assert.Equal(DirectoryChange.Done, await Store.SigningKeys.AddAsync(old, Token));
        Assert.Equal(DirectoryChange.Done, await Store.SigningKeys.AddAsync(young, Token));
        Assert.Equal(DirectoryChange.Done, await Store.SigningKeys.AddAsync(Key("new", "other.test"), Token));
        Assert.Equal(DirectoryChange.AlreadyExists, await Store.SigningKeys.AddAsync(Key("NEW"), Token));
        await CrashAsync();

        var keys = await Store.SigningKeys.ListAsync(Umlaut, Token);
        Assert.Equal([young, old], keys.Select(key => key with
        {
            PrivateKey = key.Selector == "old" ? old.PrivateKey : young.PrivateKey,
        }));
        Assert.All(keys, key => Assert.Equal(old.PrivateKey.ToArray(), key.PrivateKey.ToArray()));
        Assert.Equal(2, (await Store.SigningKeys.ListAsync("Bücher.example", Token)).Length);
    }

    [Fact]
    public async Task Switching_and_removing_a_key_raise_change_notifications()
    {
        var heard = 0;
        Store.Directory.Changed += _ => Interlocked.Increment(ref heard);
        await Store.SigningKeys.AddAsync(Key("one"), Token);
        Assert.Equal(DirectoryChange.Done, await Store.SigningKeys.SetActiveAsync(Umlaut, "One", false, Token));
        Assert.False(Assert.Single(await Store.SigningKeys.ListAsync(Umlaut, Token)).IsActive);
        Assert.Equal(DirectoryChange.Done, await Store.SigningKeys.RemoveAsync(Umlaut, "one", Token));
        Assert.InRange(heard, 3, int.MaxValue);

        Assert.Empty(await Store.SigningKeys.ListAsync(Umlaut, Token));
        Assert.Equal(DirectoryChange.NotFound, await Store.SigningKeys.RemoveAsync(Umlaut, "one", Token));
        Assert.Equal(DirectoryChange.NotFound, await Store.SigningKeys.SetActiveAsync(Umlaut, "one", true, Token));
    }

    [Fact]
    public async Task A_domain_has_sixteen_keys_at_most()
    {
        for (var number = 0; number < 16; number++)
        {
            Assert.Equal(DirectoryChange.Done, await Store.SigningKeys.AddAsync(Key($"s{number}"), Token));
        }

        Assert.Equal(DirectoryChange.Conflict, await Store.SigningKeys.AddAsync(Key("one-more"), Token));
        Assert.Equal(DirectoryChange.AlreadyExists, await Store.SigningKeys.AddAsync(Key("s3"), Token));
        Assert.Equal(16, (await Store.SigningKeys.ListAsync(Umlaut, Token)).Length);
    }

    [Fact]
    public async Task Keys_are_deleted_with_their_domain_in_any_spelling()
    {
        await Store.AddUserAsync("alice", "bücher.example");
        await Store.AddUserAsync("bob", "other.test");
        await Store.SigningKeys.AddAsync(Key("one"), Token);
        await Store.SigningKeys.AddAsync(Key("one", "other.test"), Token);

        Assert.Equal(
            DirectoryChange.Done, await Store.Directory.RemoveDomainAsync("bücher.example", withUsers: true, Token));

        Assert.Empty(await Store.SigningKeys.ListAsync(Umlaut, Token));
        Assert.Single(await Store.SigningKeys.ListAsync("other.test", Token));
    }

    private static SigningKey Key(string selector, string domain = Umlaut) =>
        new(domain, selector, "rsa-sha256", new byte[] { 0, 1, 2, 255 }, StoreSteps.Received, IsActive: true);
}
