using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>Imports a whole Maildir and checks that IMAP shows the same as it did on the old server.</summary>
public sealed class MaildirFoldersTests(RunningNode node) : IClassFixture<RunningNode>, IDisposable
{
    private const uint Validity = 1_719_400_000;

    private readonly DirectoryInfo _maildir = Directory.CreateTempSubdirectory("mailcluster-maildir-");

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public void Dispose() => _maildir.Delete(recursive: true);

    [Fact]
    public async Task Folders_keep_names_with_wildcards_and_with_damage_from_a_wrong_charset()
    {
        Write("cur/1.a:2,", ".50% off/cur/2.b:2,", ".50* off/cur/3.c:2,", ".&AMMAnA-bersicht/cur/4.d:2,");

        var done = await ImportAsync("sale@folders.test");

        Assert.Equal((0, ""), (done.Code, done.Error));
        Assert.DoesNotContain('\u009C', done.Output);
        var (mailbox, folders) = await FoldersAsync("sale@folders.test");
        foreach (var name in (string[])["50% off", "50* off", "\u00C3\u009Cbersicht"])
        {
            Assert.Equal(1, (await LoadAsync(mailbox, folders.Find(name)!)).Count);
        }
    }

    [Fact]
    public async Task Names_that_Dovecot_has_escaped_are_decoded_once()
    {
        Write("cur/1.a:2,", @".example\2ecom.v1\2e0/cur/2.b:2,", @".a\5c2e/cur/3.c:2,", @".Tax\2024/cur/4.d:2,");

        Assert.Equal(0, (await ImportAsync("escaped@folders.test")).Code);

        var (_, folders) = await FoldersAsync("escaped@folders.test");
        Assert.All((string[])["example.com/v1.0", @"a\2e", @"Tax\2024"], name => Assert.NotNull(folders.Find(name)));
    }

    [Fact]
    public async Task Folders_come_with_names_uses_UIDs_flags_and_keywords()
    {
        Write("cur/17.a:2,S", "cur/18.b:2,Fa", "new/19.c");
        WriteList("", 0, (3, "17.a"), (9, "18.b"));
        File.WriteAllText(Path.Combine(_maildir.FullName, "dovecot-keywords"), "0 $Junk\n1 later\n");
        Write(".Sent.2024/cur/20.d:2,RSP", ".Entw&APw-rfe/cur/21.e:2,D", ".Spam/cur/22.f:2,z", "Fs/Deep/cur/23.g:2,");
        WriteList(".Sent.2024", 1, (40, "20.d"));

        var done = await ImportAsync("ann@folders.test");

        Assert.Equal((0, ""), (done.Code, done.Error));
        Assert.Contains("7 messages", done.Output, StringComparison.Ordinal);
        Assert.Contains("1 messages had keywords that could not be kept", done.Output, StringComparison.Ordinal);
        var (mailbox, folders) = await FoldersAsync("ann@folders.test");
        Assert.Equal(
            ["Archive", "Entwürfe", "Fs", "Fs/Deep", "INBOX", "Sent", "Sent/2024", "Spam", "Trash"],
            folders.Folders.Select(folder => folder.Name).Order(StringComparer.Ordinal));
        Assert.Equal("\\Junk", folders.Find("Spam")!.SpecialUse);
        Assert.Contains("Sent/2024", folders.Subscribed);
        var inbox = await LoadAsync(mailbox, folders.Find("INBOX")!);
        Assert.Equal(Validity, inbox.UidValidity.Value);
        Assert.Equal([3u, 9u], inbox.Messages().Take(2).Select(message => message.Uid.Value));
        Assert.True(inbox[2].Uid.Value >= ForeignUid.OwnFrom);
        Assert.Equal(MessageAttributes.Flagged, inbox[1].Flags);
        Assert.Equal(["$Junk"], KeywordsOf(inbox, 1));
        var sent = await LoadAsync(mailbox, folders.Find("Sent/2024")!);
        Assert.Equal((Validity + 1, 40u), (sent.UidValidity.Value, sent[0].Uid.Value));
        Assert.Equal(MessageAttributes.Answered | MessageAttributes.Seen, sent[0].Flags);
        Assert.Equal(["$Forwarded"], KeywordsOf(sent, 0));
    }

    [Fact]
    public async Task Special_folders_of_the_old_server_are_merged_with_ours()
    {
        Write(".Sent/cur/17.a:2,S");
        await ImportAsync("merged@folders.test");
        Directory.Delete(Path.Combine(_maildir.FullName, ".Sent"), recursive: true);
        Write(".Sent Items/cur/18.b:2,S", ".Papierkorb/cur/19.c:2,S");
        Directory.CreateDirectory(Path.Combine(_maildir.FullName, ".Trash", "cur"));

        // The second pass must map the messages to the same folders.
        Assert.Equal(0, (await ImportAsync("merged@folders.test")).Code);
        Assert.Equal(0, (await ImportAsync("merged@folders.test")).Code);

        var (mailbox, folders) = await FoldersAsync("merged@folders.test");
        Assert.Equal(
            ["Archive\\Archive", "Drafts\\Drafts", "INBOX", "Junk\\Junk", "Papierkorb\\Trash", "Sent\\Sent", "Trash"],
            folders.Folders.Select(folder => folder.Name + folder.SpecialUse).Order(StringComparer.Ordinal));
        Assert.Equal(folders.Folders.Select(folder => folder.Name).Order(), folders.Subscribed.Order());
        Assert.Equal(2, (await LoadAsync(mailbox, folders.Find("Sent")!)).Count);
        Assert.Equal(1, (await LoadAsync(mailbox, folders.Find("Papierkorb")!)).Count);
    }

    [Fact]
    public async Task A_final_pass_imports_late_mail_and_keeps_client_caches_valid()
    {
        Write("cur/17.a:2,", ".Sent/cur/18.b:2,S");
        WriteList("", 0, (1, "17.a"));
        WriteList(".Sent", 1, (1, "18.b"));
        await ImportAsync("late@folders.test");
        var (mailbox, before) = await FoldersAsync("late@folders.test");
        Write("cur/19.c:2,", ".Sent/cur/20.d:2,S");
        WriteList("", 0, (1, "17.a"), (2, "19.c"));
        WriteList(".Sent", 1, (1, "18.b"), (2, "20.d"));

        var last = await RunAsync("late@folders.test");
        var again = await RunAsync("late@folders.test");

        Assert.Contains(" 2 messages", last.Output, StringComparison.Ordinal);
        Assert.Contains(" 0 messages", again.Output, StringComparison.Ordinal);
        Assert.DoesNotContain("UIDVALIDITY", last.Output, StringComparison.Ordinal);
        var (_, after) = await FoldersAsync("late@folders.test");
        Assert.Equal(
            before.Folders.Select(folder => folder.UidValidity), after.Folders.Select(folder => folder.UidValidity));
        foreach (var folder in after.Folders.Where(folder => folder.Name is "INBOX" or "Sent"))
        {
            var view = await LoadAsync(mailbox, folder);
            Assert.Equal([1u, 2u], view.Messages().Select(message => message.Uid.Value));
        }
    }

    [Fact]
    public async Task A_selected_folder_with_mail_of_its_own_keeps_its_UIDs_and_the_report_says_so()
    {
        Write("cur/17.a:2,");
        await ImportAsync("own@folders.test");
        var (owner, before) = await FoldersAsync("own@folders.test");
        await node.Node.Services.GetRequiredService<OpenFolders>()
            .ChangeAsync(owner, new MailboxChange.SeeRecent(FolderId.Inbox, new Uid(2)), []);
        Write("cur/18.b:2,");
        WriteList("", 0, (1, "17.a"), (2, "18.b"));

        var done = await RunAsync("own@folders.test");

        Assert.Contains("new UIDs and a new UIDVALIDITY", done.Output, StringComparison.Ordinal);
        var (mailbox, after) = await FoldersAsync("own@folders.test");
        Assert.Equal(before.Find("INBOX")!.UidValidity, after.Find("INBOX")!.UidValidity);
        Assert.Equal([1u, 2u], (await LoadAsync(mailbox, after.Find("INBOX")!)).Messages()
            .Select(message => message.Uid.Value));
    }

    /// <summary>An import is interrupted, new mail arrives, and then the import runs again.</summary>
    [Fact]
    public async Task A_UID_collision_gives_the_folder_a_new_UIDVALIDITY()
    {
        Write("cur/17.a:2,");
        await ImportAsync("clash@folders.test", "--dry-run");
        await UploadAsync("a", ("Folder", "1"), ("Uid-Validity", $"{Validity}"), ("Uid", "1"));
        await UploadAsync("arrived here");
        var (mailbox, before) = await FoldersAsync("clash@folders.test");

        await UploadAsync("b", ("Folder", "1"), ("Uid-Validity", $"{Validity}"), ("Uid", "2"));

        var (_, after) = await FoldersAsync("clash@folders.test");
        Assert.Equal(Validity, before.Folders[0].UidValidity.Value);
        Assert.True(after.Folders[0].UidValidity.Value > Validity);
        var view = await LoadAsync(mailbox, after.Folders[0]);
        Assert.Equal([1u, 2u, 3u], view.Messages().Select(message => message.Uid.Value));

        async Task UploadAsync(string key, params (string Name, string Value)[] headers)
        {
            using var part = new StringContent($"Subject: {key}\r\n\r\nbody\r\n");
            part.Headers.Add("Idempotency-Key", key.Replace(' ', '-'));
            part.Headers.Add("Internal-Date", "2026-01-01T00:00:00Z");
            foreach (var (name, value) in headers)
            {
                part.Headers.Add(name, value);
            }

            using var content = new MultipartContent("mixed", "b") { part };
            using var client = node.Client();
            using var answer = await client.PostAsync(
                "/admin/v1/mailboxes/clash@folders.test/messages", content, Cancelled);
            Assert.Contains("stored", await answer.Content.ReadAsStringAsync(Cancelled), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Inbox_only_leaves_the_folders_out_and_names_them()
    {
        Write("cur/17.a:2,", ".Sent/cur/18.b:2,S");

        var done = await ImportAsync("only@folders.test", "--inbox-only");

        Assert.Contains(" 1 messages", done.Output, StringComparison.Ordinal);
        Assert.Contains(".Sent (1)", done.Output, StringComparison.Ordinal);
        Assert.Single((await FoldersAsync("only@folders.test")).Folders.Folders);
    }

    [Fact]
    public async Task A_dry_run_makes_no_folder()
    {
        Write("cur/17.a:2,", ".Sent/cur/18.b:2,S");

        var done = await ImportAsync("dry@folders.test", "--dry-run");

        Assert.Contains(" 2 messages", done.Output, StringComparison.Ordinal);
        Assert.Single((await FoldersAsync("dry@folders.test")).Folders.Folders);
    }

    private static IEnumerable<string> KeywordsOf(FolderView view, int index) =>
        view.Keywords.Where((_, bit) => (view[index].Keywords >> bit & 1) != 0);

    private void Write(params string[] files)
    {
        foreach (var file in files.Append("new/.").Append("cur/."))
        {
            var path = Path.Combine(_maildir.FullName, file);
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            if (!file.EndsWith('.'))
            {
                File.WriteAllText(path, $"Subject: {file}\n\nbody\n");
            }
        }
    }

    private void WriteList(string folder, uint after, params (uint Uid, string Name)[] messages) => File.WriteAllText(
        Path.Combine(_maildir.FullName, folder, "dovecot-uidlist"),
        $"3 V{Validity + after} N99\n{string.Concat(messages.Select(one => $"{one.Uid} :{one.Name}\n"))}");

    private async Task<CommandRun> ImportAsync(string address, params string[] options)
    {
        await CommandRun.ToAsync(node, "domain", "add", "folders.test");
        await CommandRun.ToAsync(node, "user", "add", address, "--password", "x");
        return await RunAsync(address, options);
    }

    private Task<CommandRun> RunAsync(string address, params string[] options) => CommandRun.ToAsync(
        node, ["import", "maildir", _maildir.FullName, "--mailbox", address, .. options]);

    private async Task<(MailboxId Mailbox, MailboxFolders Folders)> FoldersAsync(string address)
    {
        var account = (await node.Node.Store.Directory.FindAccountAsync(
            address.Split('@')[0], address.Split('@')[1], Cancelled))!;
        return (account.Id.Mailbox, (await node.Node.Store.Folders.ListAsync(account.Id.Mailbox, false, Cancelled))!);
    }

    private async Task<FolderView> LoadAsync(MailboxId mailbox, FolderRow folder) =>
        (await node.Node.Store.Folders.LoadAsync(mailbox, folder.Id, Cancelled))!;
}
