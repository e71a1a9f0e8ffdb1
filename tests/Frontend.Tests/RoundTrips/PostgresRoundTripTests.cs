using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores;
using Xunit;

namespace MailCluster.Frontend.Tests.RoundTrips;

/// <summary>Checks the budgets of round trips in the manual, and that what is read ahead is never stale.</summary>
public sealed class PostgresRoundTripTests(CountedNode node) : IClassFixture<CountedNode>
{
    private const string Header = "Subject: counted\r\n\r\n";
    private static readonly string s_small = Text(16_000);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private IMailStore Store => node.Running.Node.Store;

    [Theory]
    [InlineData(1, "", 2)]
    [InlineData(1, "+tag", 2)]
    [InlineData(10, "", 12)]
    public async Task A_first_message_takes_a_lookup_for_each_recipient_and_a_commit(int users, string tag, int budget)
    {
        var domain = await node.AddDomainAsync(users);
        await node.AssertAtMostAsync(budget, () => node.SendAsync(
            Header + s_small, [.. Enumerable.Range(0, users).Select(user => $"u{user}{tag}@{domain}")]));
    }

    [Fact]
    public async Task Quotas_and_the_features_of_other_users_add_no_round_trip_and_still_apply()
    {
        var domain = await node.AddDomainAsync(2);
        await Store.Quotas.ChangeAsync(
            new LimitTarget.Domain(domain), limits => limits with { StorageOctets = 20_000 }, Token);
        await node.AdminAsync($"sender block sender@elsewhere.test --user u1@{domain}");
        await node.AssertAtMostAsync(2, () => node.SendAsync(Header + s_small, $"u0@{domain}"));

        using var client = await node.GreetAsync("gateway");
        await client.AskAsync("MAIL FROM:<sender@elsewhere.test> SIZE=9000", "250");
        await client.AskAsync($"RCPT TO:<u0@{domain}>", "452 4.2.2");
        await client.AskAsync($"RCPT TO:<u1@{domain}>", "550 5.7.1");
    }

    [Fact]
    public async Task A_new_password_costs_the_same_beside_2_and_200_sessions_of_its_domain()
    {
        Assert.Equal(await CountAsync(2), await CountAsync(200));

        async Task<int> CountAsync(int users)
        {
            var domain = await node.AddDomainAsync(users);
            List<LineClient> sessions = [];
            for (var user = 0; user < users; user++)
            {
                sessions.Add(await node.ImapAsync($"u{user}@{domain}"));
                await sessions[user].ImapAsync("NOOP");
            }

            var count = await node.CountStatementsAsync(async () =>
            {
                await Store.Directory.SetKeysAsync("u0", domain, ScramSha256.Derive("new", new byte[16], 4096), Token);
                await sessions[0].ReadAsync("* BYE");
                await Task.WhenAll(sessions.Skip(1).Select(session => session.ImapAsync("NOOP")));
            });
            sessions.ForEach(session => session.Dispose());
            return count;
        }
    }

    [Fact]
    public async Task An_alias_of_200_is_looked_up_as_a_set()
    {
        var domain = await node.AddDomainAsync(200);
        await Store.Directory.AddAliasAsync(
            "all", domain, [.. Enumerable.Range(0, 200).Select(user => $"u{user}@{domain}")], Token);
        await node.AssertAtMostAsync(15, () => node.SendAsync(Header + s_small, $"all@{domain}"));
        Assert.Equal(200, await NumberAsync(
            "SELECT count(*) FROM message WHERE mailbox = ANY ($1)", await IdsAsync(domain)));
    }

    [Fact]
    public async Task Grouped_reads_with_the_same_statement_get_their_own_rows()
    {
        var domain = await node.AddDomainAsync(200);
        string[] names = [.. Enumerable.Range(0, 200).Select(user => $"u{user}")];
        await node.AssertAtMostAsync(2, async () => Assert.Equal(names, await ReadGroup.ReadAllAsync(
            names, async name => (await Store.Directory.FindAccountAsync(name, domain, Token))!.LocalPart)));
    }

    [Fact]
    public async Task The_owner_of_200_spooled_copies_reads_their_mailboxes_as_a_set()
    {
        MailboxId[] all = [.. (await IdsAsync(await node.AddDomainAsync(200))).Select(id => new MailboxId(id))];
        var region = node.Service<MailboxRegion>();
        await node.AssertAtMostAsync(1, async () =>
        {
            await region.Dependencies.Preloaded.ReadAsync(all);
            await Task.WhenAll(all.Select(mailbox => region.PrepareAsync(mailbox, TimeSpan.FromMinutes(1)).AsTask()));
        });
    }

    [Fact]
    public async Task One_lookup_finds_both_forms_of_a_domain_and_its_catch_all()
    {
        await Store.Directory.AddDomainAsync("books", "Bücher.test", Token);
        await Store.Directory.AddAccountsAsync("bücher.test", [("Ann", null)], Token);
        await Store.Directory.AddAliasAsync("*", "bücher.test", ["ann@bücher.test"], Token);
        await node.AssertAtMostAsync(2, () => node.SendAsync(Header, "aNN@xn--bcher-kva.test"));
        await node.AssertAtMostAsync(3, () => node.SendAsync(Header, "nobody+tag@xn--bcher-kva.test"));
    }

    [Fact]
    public async Task A_first_submission_is_relayed_within_six()
    {
        var (domain, far) = (await node.AddDomainAsync(), node.Remote.Node.Store.Directory);
        var mailbox = (await far.FindAccountAsync("u0", "far.test", Token))!.Id.Mailbox;
        await node.AssertAtMostAsync(6, async () =>
        {
            await node.SubmitAsync($"u0@{domain}", "u0@far.test");
            await Until.TrueAsync(async () => await far.TotalsAsync(mailbox, Token) is { Messages: 1 });

            // This query does not count, because it looks like a scan of the queue.
            await Until.TrueAsync(async () =>
                await NumberAsync("SELECT count(next_attempt + 0) FROM spool") == 0);
        });
    }

    [Fact]
    public async Task A_first_login_creates_and_subscribes_the_folders_within_three()
    {
        var user = $"u0@{await node.AddDomainAsync()}";
        await node.AssertAtMostAsync(3, async () => (await node.ImapAsync(user)).Dispose());
        using var client = await node.ImapAsync(user);
        Assert.Matches("(?s)INBOX.*Trash", await client.ImapAsync("LSUB \"\" *"));
    }

    [Theory]
    [InlineData("INBOX")]
    [InlineData("Sent")]
    public async Task Select_sees_new_mail_within_two(string folder)
    {
        using var client = await node.ImapAsync($"u0@{await node.AddDomainAsync()}");
        for (var count = 1; count <= 2; count++)
        {
            await client.ImapAsync($"APPEND {folder} {{{Header.Length}+}}\r\n{Header}");
            await node.AssertAtMostAsync(2, async () =>
                Assert.Matches($@"\* {count} EXISTS\r\n\* 1 RECENT", await client.ImapAsync($"SELECT {folder}")));
            await client.ImapAsync("UNSELECT");
        }
    }

    [Fact]
    public async Task Select_does_not_show_the_folder_that_had_the_name_before()
    {
        using var client = await node.ImapAsync($"u0@{await node.AddDomainAsync()}");
        foreach (var command in (string[])
            ["CREATE A", $"APPEND A {{{Header.Length}+}}\r\n{Header}", "SELECT A", "UNSELECT", "RENAME A B"])
        {
            await client.ImapAsync(command);
        }

        await client.AskAsync("a SELECT A", "a NO [NONEXISTENT]");
        await client.ImapAsync("CREATE A");
        Assert.Matches(" 0 EXISTS", await client.ImapAsync("SELECT A"));
        Assert.Matches(" 1 EXISTS", await client.ImapAsync("SELECT B"));
    }

    [Fact]
    public async Task The_first_parts_of_500_messages_are_fetched_within_50()
    {
        using var client = await node.ImapAsync(await FillAsync(500));
        await client.ImapAsync("SELECT INBOX");

        // The second time, the structures are cached.
        for (var time = 0; time < 2; time++)
        {
            await node.AssertAtMostAsync(50, async () =>
                Assert.Equal(501, (await client.ImapAsync("FETCH 1:* BODY.PEEK[1]")).Split(s_small).Length));
        }
    }

    [Fact]
    public async Task Pop3_downloads_50_messages_within_15()
    {
        var user = await FillAsync(50);
        await node.AssertAtMostAsync(15, async () =>
        {
            using var client = await node.Pop3Async(user);
            for (var number = 1; number <= 50; number++)
            {
                Assert.Contains(s_small, await client.AskAsync($"RETR {number}", "."), StringComparison.Ordinal);
            }
        });
    }

    [Fact]
    public async Task Pop3_refuses_a_message_that_was_removed_after_it_was_read_ahead()
    {
        var user = await FillAsync(3);
        using var reader = await node.Pop3Async(user);
        using var other = await node.ImapAsync(user);
        await reader.AskAsync("RETR 1", ".");
        await other.ImapAsync("SELECT INBOX");
        await other.ImapAsync("MOVE 2 Trash");
        Assert.Matches("^-ERR", await reader.AskAsync("RETR 2", ""));
        await reader.AskAsync("RETR 3", ".");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Five_mebibytes_are_stored_and_fetched_within_25_each(int users)
    {
        var (domain, text) = (await node.AddDomainAsync(users), Text(5 << 20));
        await node.AssertAtMostAsync(25, () => node.SendAsync(
            Header + text, [.. Enumerable.Range(0, users).Select(user => $"u{user}@{domain}")]));
        using var imap = await node.ImapAsync($"u0@{domain}");
        using var pop3 = await node.Pop3Async($"u0@{domain}");
        await imap.ImapAsync("SELECT INBOX");
        await AssertReadAsync(25, text, () => pop3.AskAsync("RETR 1", "."));
        await AssertReadAsync(25, text, () => imap.ImapAsync("FETCH 1 BODY.PEEK[]"));
        await imap.ImapAsync("FETCH 1 BODYSTRUCTURE");
        await AssertReadAsync(25, text, () => imap.ImapAsync("FETCH 1 BODY.PEEK[1]"));
        await AssertReadAsync(
            4, text[999_999..1_399_999], () => imap.ImapAsync("FETCH 1 BODY.PEEK[1]<999999.400000>"));
        Assert.Equal(0, node.Service<EdgeServices>().Buffers.Lent);
    }

    [Fact]
    public async Task A_large_message_passes_while_stalled_clients_hold_all_transfer_buffers()
    {
        var (user, text) = ($"u0@{await node.AddDomainAsync()}", Text(700_000));
        var buffers = node.Service<EdgeServices>().Buffers;
        using (var stalled = await node.GreetAsync("gateway"))
        {
            await stalled.AskAsync($"MAIL FROM:<>\r\nRCPT TO:<{user}>\r\nBDAT {text.Length + 2}\r\n{text}", "250");
            await Until.TrueAsync(() => buffers.Lent == 1);
            byte[][] rest = [.. Enumerable.Range(0, 100).Select(_ => buffers.TryRent()).OfType<byte[]>()];
            await node.SendAsync(Header + text, user);
            using var pop3 = await node.Pop3Async(user);
            Assert.Contains(text, await pop3.AskAsync("RETR 1", "."), StringComparison.Ordinal);
            Assert.Equal(TransferBuffers.PerClusterNode, buffers.Lent);
            Array.ForEach(rest, buffers.Return);
        }

        await Until.TrueAsync(() => buffers.Lent == 0);
    }

    [Fact]
    public async Task Traffic_counts_take_one_for_1000_mailboxes()
    {
        var ids = await IdsAsync(await node.AddDomainAsync(3000));
        await node.AssertAtMostAsync(3, () => Store.Trace.WriteAsync(
            [], 202601, [.. ids.Select(id => KeyValuePair.Create(id, new MailTraffic(1, 7, 0, 0)))], Token));
        Assert.Equal(ids.Length, await NumberAsync("SELECT count(*) FROM traffic WHERE received_octets = 7"));
    }

    [Fact]
    public async Task A_preloaded_mailbox_equals_a_loaded_one_and_is_dropped_after_a_write()
    {
        var user = await FillAsync(2);
        await WriteAsync($"APPEND Sent (one two) {{{Header.Length}+}}\r\n{Header}");
        var preloaded = node.Service<MailboxRegion>().Dependencies.Preloaded;

        var mailbox = await LookUpAsync();
        var (image, loaded) = (preloaded.Take(mailbox)!, (await Store.Mailboxes.LoadBriefAsync(mailbox, 0, Token))!);
        Assert.Equal<FolderImage>(loaded.Folders, image.Folders);
        Assert.Equal<string>(["one", "two"], image.Keywords);
        Assert.Equal(loaded, image with { Folders = loaded.Folders, Keywords = loaded.Keywords });

        await LookUpAsync();
        await WriteAsync("CREATE Later");
        Assert.Null(preloaded.Take(mailbox));

        // After the cache is cleared, an open session checks its login. That would fill the cache again, and the
        // lookup below would then read nothing.
        async Task WriteAsync(string command)
        {
            using (var client = await node.ImapAsync(user))
            {
                await client.ImapAsync(command);
            }

            var clock = node.Service<IdleClock>();
            await Until.TrueAsync(() => clock.Connections().All(open => open.Login?.User.Address != user));
        }

        async Task<MailboxId> LookUpAsync()
        {
            var directory = node.Service<AccountDirectory>();
            var writes = node.Service<MailboxRegion>().Dependencies.Outstanding;
            var id = (await directory.FindLoginAsync(user, Token))!.Id.Mailbox;
            await Until.TrueAsync(() => !writes.Any(id));
            node.Service<ProfileCache>().Clear();
            return (await directory.FindLoginAsync(user, NameUse.Login, Token))!.Id.Mailbox;
        }
    }

    /// <summary>All lines differ, so that a misplaced piece is noticed.</summary>
    private static string Text(int octets) =>
        string.Concat(Enumerable.Range(0, octets / 80).Select(line => $"{line}".PadRight(78, 'x') + "\r\n"));

    private Task AssertReadAsync(int budget, string expected, Func<Task<string>> read) =>
        node.AssertAtMostAsync(budget, async () => Assert.Contains(expected, await read(), StringComparison.Ordinal));

    /// <summary>Returns a new user whose INBOX has this many messages of 16 KB.</summary>
    private async Task<string> FillAsync(int count)
    {
        var user = $"u0@{await node.AddDomainAsync()}";
        using var client = await node.ImapAsync(user);
        await client.ImapAsync("APPEND INBOX"
            + string.Concat(Enumerable.Repeat($" {{{Header.Length + s_small.Length}+}}\r\n{Header}{s_small}", count)));
        return user;
    }

    private async Task<long[]> IdsAsync(string domain) =>
        [.. (await Store.Directory.ListAccountsAsync(domain, null, 5000, Token)).Select(user => user.Id.Value)];

    private ValueTask<long?> NumberAsync(string sql, params object[] values) =>
        node.Service<ISqlEngine>().ReadAsync(session => session.NumberAsync(sql, values), Token);
}
