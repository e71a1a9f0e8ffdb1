using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Sharing;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Calendars;
using Xunit;

namespace MailCluster.Frontend.Tests.Calendars.Collections;

[Collection(nameof(SqliteNode))]
public sealed class SqliteHomeTests(SqliteNode node) : HomeSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresHomeTests(PostgresNode node) : HomeSuite(node);

/// <summary>Tests the queries and triggers behind shared collections and the tenant's address book.</summary>
public abstract class HomeSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private CollectionAccess Access => node.Service<CollectionAccess>();

    private TenantBookStore Books => node.Service<TenantBookStore>();

    [Fact]
    public async Task Grants_to_a_user_a_group_and_a_member_add_up_and_follow_their_calendar()
    {
        var d = await node.AddTenantAsync();
        var bob = new AccountId(await IdAsync("account", $"folded = 'bob' AND tenant = {await TenantAsync(d)}"));
        await node.OkAsync($"group add Sales bob@{d} --tenant {d}");
        await node.OkAsync($"shared-mailbox add info@{d}");
        await node.OkAsync($"shared-mailbox add-member info@{d} $Sales --rights read");
        await node.OkAsync($"calendar add ann@{d} Work");
        await node.OkAsync($"share add ann@{d} anyone --calendar work --level busy");
        Assert.Equal([$"Work (ann@{d}) Busy", $"Calendar (info@{d}) Read"], await ListAsync());
        await node.OkAsync($"share add ann@{d} $Sales --calendar work --level write");
        await node.OkAsync($"calendar add info@{d} Rota");
        var work = (await Access.ListAsync(bob, CollectionKind.Calendar))[0];
        var (changes, owner) = (node.Service<CollectionChanges>(), work.Collection.Mailbox);

        await changes.ApplyAsync(owner, new CollectionWrite.Rename(work.Collection.Id, "job"));
        await Access.SetPropertiesAsync(
            bob, work, ImmutableDictionary<string, string?>.Empty.Add(CollectionProperty.DisplayName, "Mine"));

        Assert.Equal(["Mine Write", $"Calendar (info@{d}) Read", $"Rota (info@{d}) Read"], await ListAsync());
        Assert.Equal([$"Contacts (info@{d}) Read"], await ListAsync(CollectionKind.AddressBook));
        await Access.LeaveAsync(new(bob, new(await TenantAsync(d)), $"bob@{d}"), work);
        Assert.Null(await Access.FindAsync(bob, CollectionKind.Calendar, work.Name));
        await node.OkAsync($"user unhide bob@{d}");
        Assert.Contains("share.unhide", await node.OkAsync($"audit --tenant {d}"), StringComparison.Ordinal);
        Assert.Equal("job", (await Access.FindAsync(bob, CollectionKind.Calendar, work.Name))?.Collection.Name);
        await changes.ApplyAsync(owner, new CollectionWrite.Drop(work.Collection.Id));
        Assert.Empty(await node.SqlAsync(
            "SELECT name FROM share WHERE mailbox = $1 UNION ALL SELECT properties FROM collection_view "
            + "WHERE mailbox = $1", owner.Value));

        async Task<string[]> ListAsync(CollectionKind kind = CollectionKind.Calendar) =>
        [
            .. (await Access.ListAsync(bob, kind)).OrderBy(static one => one.OwnerAddress, StringComparer.Ordinal)
                .Select(static one => $"{one.Collection.DisplayName} {one.Level}"),
        ];
    }

    [Fact]
    public async Task Each_change_of_a_user_or_group_is_logged_in_the_tenants_address_book()
    {
        var d = await node.AddTenantAsync();
        var tenant = new TenantId(await TenantAsync(d));

        Assert.Equal($" info@{d}", await ChangedAsync($"shared-mailbox add info@{d}"));
        Assert.Equal("Sales ", await ChangedAsync($"group add Sales bob@{d} --tenant {d}"));
        Assert.Equal($"Sales sales@{d}", await ChangedAsync($"group set Sales --address sales@{d} --tenant {d}"));
        Assert.Equal($"Retail sales@{d}", await ChangedAsync($"group rename Sales Retail --tenant {d}"));
        Assert.Equal("Retail", Assert.Single(await Books.SearchAsync(tenant, ["sales", "none"], Cancelled)).Name);
        Assert.Equal("Retail ", await ChangedAsync($"group set Retail --address none --tenant {d}"));
        Assert.Equal("removed", await ChangedAsync($"group remove Retail --tenant {d}"));
        Assert.Equal($" rob@{d}", await ChangedAsync($"user rename bob@{d} rob@{d}"));
        Assert.Equal("removed", await ChangedAsync($"user remove rob@{d}"));
        var before = await Books.FindLastAsync(tenant, Cancelled);
        await node.OkAsync($"domain rename {d} new.{d}");

        Assert.Empty(await Books.ListChangesAsync(tenant, before!.Version, 10, Cancelled));
        Assert.Contains($"ann@new.{d}", (await Books.ListAsync(tenant, 0, 10, Cancelled)).Select(one => one.Address));
        Assert.EndsWith("is off.\n", await node.OkAsync($"tenant address-book {d} off"), StringComparison.Ordinal);
        await node.OkAsync($"user suspend ann@new.{d}");
        Assert.Null(await Books.FindLastAsync(tenant, Cancelled));

        async Task<string> ChangedAsync(string command)
        {
            var last = await Books.FindLastAsync(tenant, Cancelled);
            await node.OkAsync(command);
            var id = Assert.Single(
                (await Books.ListChangesAsync(tenant, last!.Version + 1, 10, Cancelled)).Select(static one => one.Entry)
                .Distinct());
            return await Books.FindAsync(tenant, [id], Cancelled) is [var entry]
                ? $"{entry.Name} {entry.Address}" : "removed";
        }
    }

    private Task<long> TenantAsync(string name) => IdAsync("tenant", $"name = '{name}'");

    private async Task<long> IdAsync(string table, FormattableString condition) => long.Parse(
        Assert.Single(await node.SqlAsync(
            $"SELECT CAST(id AS text) FROM {table} WHERE {FormattableString.Invariant(condition)}")),
        CultureInfo.InvariantCulture);
}
