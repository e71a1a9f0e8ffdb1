using System.Diagnostics;
using System.Formats.Tar;
using System.Text;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

[Collection(nameof(SqliteNode))]
public sealed class SqliteExportTests(SqliteNode node) : ExportSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresExportTests(PostgresNode node) : ExportSuite(node);

public abstract class ExportSuite(ManagedNode node)
{
    /// <summary>
    /// Prints the date, the flags and the subject of each message, as Python's library reads them.
    /// </summary>
    private const string Reader =
        """
        import calendar, mailbox, sys, time
        if sys.argv[1] == "mbox":
            box = mailbox.mbox(sys.argv[2] + "/Work.2024.mbox", create=False)
            date = lambda m: calendar.timegm(time.strptime(m.get_from().split(" ", 1)[1]))
        else:
            box = mailbox.Maildir(sys.argv[2], create=False).get_folder("Work.2024")
            date = lambda m: int(m.get_date())
        print(sorted((date(m), m.get_flags(), m["Subject"]) for m in box))
        """;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("maildir", "FSa")]
    [InlineData("mbox", "ROF")]
    [Trait("Tier", "full")]
    public async Task An_exported_tenant_is_imported_again_with_users_aliases_and_mail(string format, string flags)
    {
        var (d, path) = (await node.AddTenantAsync(), node.NewPath());
        var (ann, formula) = ($"ann@{d}", $"=1+2/x@{d}");
        string[] bodies =
            ["text\r\n\r\nFrom here on\r\n>From there", string.Concat(Enumerable.Repeat("long line\r\n", 40_000))];
        await node.AppendAsync(ann, "Work/2024", bodies, MessageFlags.Seen | MessageFlags.Flagged, ["Paid"]);
        await node.AppendAsync(
            ann, "INBOX", [bodies[0]], MessageFlags.Answered, [.. Enumerable.Range(0, 70).Select(n => $"k{n}")]);
        foreach (var name in (string[])["../../Up", "v1.2 für Jörg", "cur", new string('é', 300)])
        {
            await node.AppendAsync(ann, name, ["same"]);
        }

        await node.OkAsync($"user add {formula} --password", ManagedNode.Password);
        await node.AppendAsync(formula, "INBOX", ["mine"]);
        await node.OkAsync($"user suspend bob@{d}");
        await node.Service<QuotaOperations>().ChangeAsync(Caller.Host, QuotaLevel.Mailbox, ann, new("3G"), Cancelled);
        await node.OkAsync($"alias add *@{d} {ann} {formula}");
        var before = await DescribeAsync(d, formula);

        Assert.Contains("4 mailboxes with 8 messages", await node.OkAsync(
            $"export tenant {d} --with-passwords --format {format}", path), StringComparison.Ordinal);

        Assert.Contains(
            $"\"'{formula}\",", File.ReadAllText(Path.Combine(path, "users.csv")), StringComparison.Ordinal);
        Assert.Equal(
            ["=1+2%2Fx", "ann", "bob", "postmaster"], Directory.GetFileSystemEntries(Path.Combine(path, "mail", d))
            .Select(Path.GetFileName).Order(StringComparer.Ordinal));
        Assert.Equal(
            $"[(1709618828, '{flags}', 'long'), (1709618828, '{flags}', 'text')]\n",
            await PythonAsync(format, Path.Combine(path, "mail", d, "ann")));
        await node.OkAsync($"domain remove {d} --with-users");
        await node.OkAsync($"tenant remove {d}");
        await node.OkAsync("import export", path);
        await node.OkAsync("import export", path);
        Assert.Equal(before, await DescribeAsync(d, formula));
    }

    [Fact]
    public async Task Only_the_host_gets_hashes_and_only_when_it_asks()
    {
        var (d, path) = (await node.AddTenantAsync(), node.NewPath());
        var tenant = await node.Running.Node.Store.Tenants.FindAsync(d, Cancelled);

        await node.OkAsync($"export mailbox ann@{d}", path);
        var asked = await node.Service<ExportOperations>().OfTenantAsync(
            new Caller(Role.TenantAdministrator, tenant!.Id, "test"), d, new(null, Passwords: true), null, Cancelled);

        Assert.Equal([$"\"ann@{d}\",,\"false\",,\"{d}\","], File.ReadAllLines(Path.Combine(path, "users.csv"))[1..]);
        Assert.Equal(RefusalKind.Forbidden, asked.Refusal?.Kind);
        await node.RefusedAsync("is in use", $"export mailbox ann@{d}", path);
        File.Delete(Path.Combine(path, "export.json"));
        await node.RefusedAsync("not a whole export", "import export", path);
    }

    private static async Task<string> PythonAsync(params string[] arguments)
    {
        using var python = Process.Start(
            new ProcessStartInfo("python3", ["-c", Reader, .. arguments]) { RedirectStandardOutput = true })!;
        return await python.StandardOutput.ReadToEndAsync(Cancelled);
    }

    private async Task<string[]> DescribeAsync(string d, string second) =>
    [
        await node.OkAsync($"user list {d}"), await node.OkAsync($"alias list {d}"),
        (await node.Service<QuotaOperations>().FindAsync(Caller.Host, QuotaLevel.Mailbox, $"ann@{d}", Cancelled))
        .Value!.Storage.ToString(),
        .. await node.DescribeAsync($"ann@{d}"), .. await node.DescribeAsync(second),
    ];
}

public sealed class ExportFormatTests
{
    [Fact]
    public void One_tenant_cannot_take_all_export_slots_and_tenants_leave_some_to_the_host()
    {
        var slots = new ExportSlots();
        int Take(long? tenant) =>
            Enumerable.Range(0, 20).Count(_ => slots.TryTake(tenant is { } id ? new Shared.TenantId(id) : null));

        Assert.Equal([2, 2, 2, 0, 2], [Take(1), Take(2), Take(3), Take(4), Take(null)]);
        slots.Release(null);
        Assert.Equal(1, Take(null));
    }

    [Theory]
    [InlineData("A: b\r\n\r\nFrom x\r\n>>From y\r\nFromage\r\n", "A: b\n\n>From x\n>>>From y\nFromage\n\n")]
    [InlineData(
        "status: RO\r\n more\r\nX-Mozilla-Status: 0008\r\nA: b\r\n\r\nStatus: kept", "A: b\n\nStatus: kept\n\n")]
    [InlineData("\r\na bare\rCR and a line that is longer than its start\r\n>",
        "\na bare\rCR and a line that is longer than its start\n>\n\n")]
    public void The_mbox_form_does_not_depend_on_how_the_message_is_split(string message, string expected)
    {
        for (var size = 1; size <= message.Length; size++)
        {
            var output = new System.Buffers.ArrayBufferWriter<byte>();
            var text = new MboxText(output);
            foreach (var piece in Encoding.ASCII.GetBytes(message).Chunk(size))
            {
                text.Add(piece);
            }

            text.End();
            Assert.Equal(expected, Encoding.ASCII.GetString(output.WrittenSpan));
        }
    }

    [Theory]
    [InlineData("../outside", TarEntryType.RegularFile, typeof(InvalidDataException))]
    [InlineData("link", TarEntryType.SymbolicLink, typeof(InvalidDataException))]
    [InlineData("users.csv", TarEntryType.RegularFile, typeof(IOException))]
    public async Task A_download_that_leaves_its_directory_or_ends_early_is_an_error(
        string name, TarEntryType type, Type expected)
    {
        var root = Directory.CreateTempSubdirectory("mailcluster-export-");
        using var archive = new MemoryStream();
        await using (var tar = new TarWriter(archive, leaveOpen: true))
        {
            var entry = new GnuTarEntry(type, name);
            if (type == TarEntryType.SymbolicLink)
            {
                entry.LinkName = "..";
            }

            await tar.WriteEntryAsync(entry, TestContext.Current.CancellationToken);
        }

        archive.Position = 0;
        var directory = new ExportDirectory(Path.Combine(root.FullName, "out"));
        await Assert.ThrowsAsync(
            expected, () => directory.UnpackAsync(archive, _ => { }, TestContext.Current.CancellationToken));
        Assert.Equal("out", Assert.Single(root.GetFileSystemInfos()).Name);
        root.Delete(recursive: true);
    }
}
