using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Migration;

/// <summary>Tests how every store handles imported messages.</summary>
public abstract class ImportSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private const string Foreign = "000000016b0179d1";

    private ISqlEngine Sql => Store is SqliteMailStore one ? one.Engine : ((PostgresMailStore)Store).Engine;

    [Fact]
    [Trait("Requirement", "STANXPOP3-C0009")]
    [Trait("Requirement", "STANXPOP3-C0007")]
    public async Task An_imported_unique_id_survives_a_crash_unchanged()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1);
        Assert.Equal(CommitOutcome.Committed, await ImportAsync(alice, 2, "a", Foreign));
        Assert.Equal(CommitOutcome.Committed, await ImportAsync(alice, 3, "b", "!~" + new string('x', 68)));

        await CrashAsync();

        var image = (await Store.Mailboxes.LoadAsync(alice, Token))!;
        Assert.Equal(["", Foreign, "!~" + new string('x', 68)], image.Inbox.Select(entry =>
            Encoding.ASCII.GetString(image.ForeignUniqueIds!.Of(entry.Number))));
    }

    [Fact]
    public async Task A_mailbox_without_imports_has_no_imported_unique_ids()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1);

        var image = (await Store.Mailboxes.LoadAsync(alice, Token))!;

        Assert.Null(image.ForeignUniqueIds);
        Assert.Empty(image.TakenNumbers);
    }

    [Fact]
    [Trait("Requirement", "STANXPOP3-C0008")]
    public async Task An_imported_unique_id_cannot_be_reused_after_its_message_is_removed()
    {
        var alice = await Store.AddUserAsync("alice");
        var bob = await Store.AddUserAsync("bob");
        await ImportAsync(alice, 1, "a", Foreign);
        Assert.Equal(CommitOutcome.Refused, await ImportAsync(alice, 2, "b", Foreign));
        Assert.Equal(
            CommitOutcome.Committed, await Store.CommitAsync(StoreSteps.Removal(alice, 3, 1)));

        Assert.Equal(CommitOutcome.Refused, await ImportAsync(alice, 4, "b", Foreign));
        Assert.Equal(ImportStanding.UniqueIdTaken, await FindAsync(alice, "b", Foreign));
        Assert.Equal(CommitOutcome.Committed, await ImportAsync(bob, 4, "b", Foreign));
        Assert.Equal(CommitOutcome.Committed, await ImportAsync(alice, 5, "b", Foreign.ToUpperInvariant()));
    }

    [Fact]
    [Trait("Requirement", "STANXPOP3-C0008")]
    public async Task Numeric_imported_ids_stay_reserved_after_a_removal()
    {
        var alice = await Store.AddUserAsync();
        await ImportAsync(alice, 1, "a", "6612345600000001");
        await ImportAsync(alice, 2, "b", "15");
        await ImportAsync(alice, 3, "c", "006612345600000002");
        await Store.CommitAsync(StoreSteps.Removal(alice, 5, 1, 2));

        var image = (await Store.Mailboxes.LoadAsync(alice, Token))!;

        Assert.Equal([6612345600000001], image.TakenNumbers.Select(number => number.Value));
    }

    [Fact]
    public async Task A_source_message_is_imported_once_and_its_mark_commits_with_it()
    {
        var alice = await Store.AddUserAsync();
        Assert.Equal(ImportStanding.New, await FindAsync(alice, "a"));
        Assert.Equal(CommitOutcome.Committed, await ImportAsync(alice, 1, "a"));
        Assert.Equal(CommitOutcome.Refused, await ImportAsync(alice, 2, "a"));

        // An import that is rejected for another reason leaves no import mark.
        Assert.Equal(CommitOutcome.Refused, await ImportAsync(alice, 1, "b"));
        await CrashAsync();

        Assert.Equal(ImportStanding.Imported, await FindAsync(alice, "a"));
        Assert.Equal(ImportStanding.New, await FindAsync(alice, "b"));
        Assert.Equal((long[])[1], await Store.NumbersAsync(alice));
    }

    [Fact]
    public async Task Import_marks_expire_after_90_days_but_imported_unique_ids_do_not()
    {
        var alice = await Store.AddUserAsync();
        await ImportAsync(alice, 1, "a", Foreign);
        Time.Move(TimeSpan.FromDays(89));
        await Engine.SweepAsync(Store);
        Assert.Equal(ImportStanding.Imported, await FindAsync(alice, "a", Foreign));

        Time.Move(TimeSpan.FromDays(2));
        await Engine.SweepAsync(Store);

        Assert.Equal(ImportStanding.New, await FindAsync(alice, "a"));
        Assert.Equal(ImportStanding.UniqueIdTaken, await FindAsync(alice, "a", Foreign));
    }

    [Fact]
    public async Task Import_marks_do_not_expire_until_the_door_of_their_domain_is_removed()
    {
        var alice = await Store.AddUserAsync();
        await ImportAsync(alice, 1, "a");
        await Sql.WriteAsync(
            session => session.RunAsync("INSERT INTO domain_door (domain, door) SELECT id, 1 FROM domain"), Token);
        Time.Move(TimeSpan.FromDays(91));
        await Engine.SweepAsync(Store);
        Assert.Equal(ImportStanding.Imported, await FindAsync(alice, "a"));

        await Sql.WriteAsync(session => session.RunAsync("DELETE FROM domain_door"), Token);
        await Engine.SweepAsync(Store);

        Assert.Equal(ImportStanding.New, await FindAsync(alice, "a"));
    }

    [Fact]
    public async Task Import_marks_and_unique_ids_are_deleted_with_their_mailbox()
    {
        var alice = await Store.AddUserAsync();
        await ImportAsync(alice, 1, "a", Foreign);

        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);

        Assert.Equal(ImportStanding.New, await FindAsync(alice, "a", Foreign));
    }

    private async Task<ImportStanding> FindAsync(MailboxId mailbox, string key, string? foreign = null) =>
        await Store.Mailboxes.FindImportAsync(mailbox, key, foreign, Token);

    private Task<CommitOutcome> ImportAsync(MailboxId mailbox, long number, string key, string? foreign = null)
    {
        var body = Store.Body("Subject: x\r\n\r\nhello\r\n");
        return Store.CommitAsync(
            body,
            new StoreOperation.RecordImport(mailbox, key),
            StoreSteps.Message(mailbox, number, body) with { ForeignUniqueId = foreign });
    }
}
