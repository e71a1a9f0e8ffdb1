using System.Diagnostics;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage;
using MailCluster.Storage.Sqlite;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Maintenance;

/// <summary>Tests backing up the embedded store to one file and restoring it (I1, I4).</summary>
public sealed class SqliteBackupTests : IAsyncLifetime
{
    private readonly SqliteEngine _engine = new();
    private readonly MovedTime _time = new();
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("mailcluster-backup-");
    private IMailStore _store = null!;
    private MailboxId _alice;

    private string File => Path.Combine(_folder.FullName, "backup.db");

    private string Place => Path.Combine(_folder.FullName, "restored");

    public async ValueTask InitializeAsync()
    {
        _store = await _engine.OpenAsync(_time);
        _alice = await _store.AddUserAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        _engine.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_backup_is_a_consistent_snapshot_while_mail_arrives()
    {
        // Add enough data that the copy takes more than one step.
        for (var number = 1; number <= 300; number++)
        {
            await _store.DeliverAsync(_alice, number, new string('x', 60_000));
        }

        var given = 300L;
        var steps = 0;
        var octets = Backup((done, all) =>
        {
            Assert.InRange(done, 1, all);
            steps++;

            // Deliver on another thread, as a real client's mail would be.
            var delivered = Task.Run(() => _store.DeliverAsync(_alice, ++given, $"during {steps}"));
            Assert.True(delivered.Wait(TimeSpan.FromMinutes(1)));
        });

        Assert.InRange(steps, 3, 100);
        Assert.Equal(octets, new FileInfo(File).Length);
        Assert.True(OperatingSystem.IsWindows()
            || System.IO.File.GetUnixFileMode(File) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        Assert.Equal([File], Directory.GetFiles(_folder.FullName));
        Assert.Equal(2, Restore(File));
        await using var restored = await OpenRestoredAsync();
        Assert.Equal(300, (await restored.NumbersAsync(_alice)).Length);
        Assert.Equal(300 + steps, (await _store.NumbersAsync(_alice)).Length);

        // Numbers that were assigned after the backup are not reused.
        var image = (await restored.Mailboxes.LoadAsync(_alice, CancellationToken.None))!;
        Assert.True(image.LastNumber.Value > given);
    }

    [Fact]
    public async Task The_full_text_index_is_restored_with_the_mail()
    {
        var token = TestContext.Current.CancellationToken;
        BodyId[] bodies = [(await _store.DeliverAsync(_alice, 1)).Body, (await _store.DeliverAsync(_alice, 2)).Body];
        await _store.TextIndex.AddAsync(
            _alice, [new(bodies[0], TextTerms.Of(["hello"])), new(bodies[1], TextTerms.Of(["world"]))], token);
        Backup();
        Restore(File);
        await using var restored = await OpenRestoredAsync();
        Assert.Equal(
            [IndexVerdict.Candidate, IndexVerdict.RuledOut],
            await restored.TextIndex.FindAsync(_alice, TermQuery.Of("hello"), bodies, token));
    }

    [Fact]
    public async Task Restore_refuses_an_existing_store_and_an_invalid_backup()
    {
        await _store.DeliverAsync(_alice, 1);
        Backup();
        Assert.Contains("already exists", Assert.Throws<StoreOpenException>(() => Backup()).Message,
            StringComparison.Ordinal);
        Assert.Contains("in use", Refusal(File, _engine.DataDirectory), StringComparison.Ordinal);
        Restore(File);
        Assert.Contains("already contains a store", Refusal(File, Place), StringComparison.Ordinal);

        var elsewhere = Path.Combine(_folder.FullName, "elsewhere");
        var half = Write("half.db", System.IO.File.ReadAllBytes(File).AsSpan(0, 100_000));
        Assert.Contains("damaged", Refusal(half, elsewhere), StringComparison.Ordinal);
        Assert.Contains("not a MailCluster store", Refusal(Write("text", "hello"u8), elsewhere),
            StringComparison.Ordinal);
        Assert.Contains("not a MailCluster store", Refusal(Write("empty", []), elsewhere), StringComparison.Ordinal);
        var newer = Write("newer.db", System.IO.File.ReadAllBytes(File));
        await RunAsync("sqlite3", newer, "INSERT INTO schema_version VALUES (999, 'later', 0)");
        Assert.Contains("999", Refusal(newer, elsewhere), StringComparison.Ordinal);
        Assert.DoesNotContain(
            Directory.GetFiles(elsewhere), path => Path.GetFileName(path).StartsWith("mailcluster.db",
                StringComparison.Ordinal));

        // A cancelled backup leaves the previous file intact.
        var kept = System.IO.File.ReadAllBytes(File);
        Assert.Throws<OperationCanceledException>(
            () => SqliteBackup.Write(_engine.DataDirectory, File, true, (_, _) => { }, new(canceled: true)));
        Assert.Equal(kept, System.IO.File.ReadAllBytes(File));
        Assert.False(System.IO.File.Exists(File + ".partial"));
    }

    [Fact]
    public async Task A_full_disk_leaves_no_partial_backup()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "needs root");
        for (var number = 1; number <= 300; number++)
        {
            await _store.DeliverAsync(_alice, number, new string('x', 60_000));
        }

        var disk = Directory.CreateDirectory(Path.Combine(_folder.FullName, "disk")).FullName;
        await RunAsync("mount", "-t", "tmpfs", "-o", "size=30m", "tmpfs", disk);
        try
        {
            var file = Path.Combine(disk, "backup.db");
            var full = Assert.Throws<StoreOpenException>(() => SqliteBackup.Write(
                _engine.DataDirectory, file, false, (_, _) => Fill(disk), CancellationToken.None));
            Assert.Contains("disk is full", full.Message, StringComparison.Ordinal);
            Assert.Equal([Ballast(disk)], Directory.GetFiles(disk));

            var small = Assert.Throws<StoreOpenException>(() => SqliteBackup.Write(
                _engine.DataDirectory, file, false, (_, _) => { }, CancellationToken.None));
            Assert.Contains("bytes are needed", small.Message, StringComparison.Ordinal);
            Assert.Equal([Ballast(disk)], Directory.GetFiles(disk));
            await _store.DeliverAsync(_alice, 301);
        }
        finally
        {
            await RunAsync("umount", "-l", disk);
        }
    }

    private static string Ballast(string disk) => Path.Combine(disk, "ballast");

    private static void Fill(string disk)
    {
        try
        {
            using var ballast = new FileStream(Ballast(disk), FileMode.Append);
            while (true)
            {
                ballast.Write(new byte[4096]);
                ballast.Flush();
            }
        }
        catch (IOException)
        {
            // The disk is now full.
        }
    }

    private static async Task RunAsync(string program, params string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments))!;
        await process.WaitForExitAsync();
        Assert.Equal(0, process.ExitCode);
    }

    private long Backup(Action<long, long>? copied = null) => SqliteBackup.Write(
        _engine.DataDirectory, File, false, copied ?? ((_, _) => { }), CancellationToken.None);

    private long Restore(string file) =>
        SqliteBackup.Restore(file, Place, _time, (_, _) => { }, CancellationToken.None);

    private string Refusal(string file, string place) => Assert.ThrowsAny<StoreOpenException>(
        () => SqliteBackup.Restore(file, place, _time, (_, _) => { }, CancellationToken.None)).Message;

    private string Write(string name, ReadOnlySpan<byte> octets)
    {
        var path = Path.Combine(_folder.FullName, name);
        System.IO.File.WriteAllBytes(path, octets);
        return path;
    }

    private async Task<IMailStore> OpenRestoredAsync() => await SqliteMailStore.OpenAsync(
        new SqliteStoreOptions { DataDirectory = Place }, _time,
        Microsoft.Extensions.Logging.Abstractions.NullLoggerFactory.Instance, new QuietMeters());
}
