using MailCluster.Actors.Storage;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>
/// Domains as versions up to 0.3.0 stored them. Each spelling of an internationalized name was a separate domain, and
/// only ASCII letters were case-folded.
/// </summary>
internal static class OldDomains
{
    /// <summary>Converts the rows added by <see cref="AddOldDomainsAsync"/> to the old format.</summary>
    public const string Statement =
        """
        UPDATE domain SET name = 'xn--bcher-kva.example', folded = 'xn--bcher-kva.example' WHERE name = 'b.test';
        UPDATE domain SET name = 'MÜNCHEN.example', folded = 'mÜnchen.example' WHERE name = 'm.test';
        """;

    public static async Task AddOldDomainsAsync(this IMailStore store)
    {
        await store.AddUserAsync("alice", "bücher.example");
        await store.AddUserAsync("both", "bücher.example");
        await store.AddUserAsync("bob", "b.test");
        await store.AddUserAsync("both", "b.test");
        await store.AddUserAsync("carol", "m.test");
    }

    public static async Task AssertOldDomainsAsync(this IMailStore store)
    {
        var directory = store.Directory;
        var token = TestContext.Current.CancellationToken;
        foreach (var domain in (string[])["bücher.example", "BÜCHER.example", "xn--bcher-kva.example"])
        {
            Assert.Equal(
                "alice@bücher.example", (await directory.FindAccountAsync("alice", domain, token))?.Address);
            Assert.Equal(
                "bob@xn--bcher-kva.example", (await directory.FindAccountAsync("bob", domain, token))?.Address);

            // The same user exists under two spellings. Each is found by its own spelling.
            Assert.Equal(
                domain.ToLowerInvariant(), (await directory.FindAccountAsync("both", domain, token))?.DomainName);
        }

        foreach (var domain in (string[])["MÜNCHEN.example", "münchen.example", "xn--mnchen-3ya.example"])
        {
            Assert.Equal(
                "carol@MÜNCHEN.example", (await directory.FindAccountAsync("carol", domain, token))?.Address);
        }
    }
}
