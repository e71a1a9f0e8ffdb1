using MailCluster.Actors.Accounts;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Tests.Limits;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Accounts;
using Xunit;

namespace MailCluster.Actors.Tests.Profiles;

[Collection(nameof(SourceMemoryTests))]
[Trait("Tier", "full")]
public sealed class ProfileMemoryTests() : StoreSuite(new SqliteEngine())
{
    private const long Size = 100 * 1024 * 1024;
    private const int Tenants = 1000;
    private const int UsersPerTenant = 100;

    [Fact]
    public async Task A_cache_of_100_MiB_holds_100000_accounts()
    {
        await AddUsersAsync();
        using var meters = new QuietMeters();
        var cache = new ProfileCache(Size, ProfileCache.DefaultLifetime, Time);
        var profiles = new MailProfiles(cache, new ProfileStore(Store.SqlEngine()));
        using var directory = new AccountDirectory(Store.Directory, null, new(), cache, new(meters));
        var before = GC.GetTotalMemory(forceFullCollection: true);

        for (var user = 0; user < UsersPerTenant; user++)
        {
            await Task.WhenAll(Enumerable.Range(0, Tenants).Select(async tenant =>
            {
                var account = (await directory.FindLoginAsync($"{NameOf(user)}@{DomainOf(tenant)}", Token))!;
                await profiles.FindAsync(account.Id.Mailbox);
                await profiles.GetAsync(account.Tenant);
            }));
        }

        var used = GC.GetTotalMemory(forceFullCollection: true) - before;
        TestContext.Current.TestOutputHelper!.WriteLine($"{used} bytes on the heap, and {cache.Bytes} estimated");
        Assert.Equal(Tenants * UsersPerTenant, ((IProfileTable)profiles.Accounts).List().Count);
        Assert.Equal(0, cache.Evictions);
        Assert.InRange(used, cache.Bytes * 0.9, Math.Min(cache.Bytes * 1.1, Size));
    }

    private static string NameOf(int user) => $"given.family{user}";

    private static string DomainOf(int tenant) => $"customer{tenant}.test";

    private async Task AddUsersAsync()
    {
        var keys = ScramSha256.Derive("secret", new byte[16], 4096);
        var users = Enumerable.Range(0, UsersPerTenant).Select(user => (NameOf(user), (ScramKeys?)keys));
        await Task.WhenAll(Enumerable.Range(0, Tenants).Select(DomainOf).Select(async domain =>
        {
            await Store.Directory.AddDomainAsync(domain, domain, Token);
            await Store.Directory.AddAccountsAsync(domain, [.. users], Token);
        }));
        await Store.SqlEngine().WriteAsync(
            session => session.RunAsync("UPDATE account SET display_name = local_part, language = 'de'"), Token);
    }
}
