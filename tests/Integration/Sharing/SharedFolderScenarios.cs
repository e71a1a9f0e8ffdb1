using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Sharing;

/// <summary>The rules of IMAP ACL. In a cluster, the owner and the reader are connected to different nodes.</summary>
[Trait("Group", "sharing")]
public abstract partial class SharedFolderScenarios(SharingHost host) : IDisposable
{
    private const string Withdrawn = "* BYE Access to the mailbox was withdrawn";
    private const string NoPermission = "NO [NOPERM]";

    private readonly List<ImapUser> _sessions = [];

    [Fact]
    public void A_granted_folder_is_listed_and_subscribed_without_its_hidden_parent_or_special_use()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok("CREATE hidden/shown");
        owner.Ok($"SETACL hidden/shown {reader.Address} lr");
        owner.Ok($"SETACL Sent {reader.Address.ToUpperInvariant().Split('@')[0]} l");
        string root = $"Other Users/{owner.Address}";

        Assert.Contains("((\"Other Users/\" \"/\")) NIL", reader.Ok("NAMESPACE"), StringComparison.Ordinal);
        Assert.Equal(
            $"""
            * LIST (\Noselect \HasChildren) "/" "Other Users"
            * LIST (\Noselect \HasChildren) "/" "{root}"
            * LIST (\HasNoChildren) "/" "{root}/Sent"
            * LIST (\HasNoChildren) "/" "{root}/hidden/shown"
            t OK LIST completed
            """, reader.Ok("LIST \"\" Other*"));
        Assert.Contains(
            $"* LIST (\\Noselect \\HasChildren) \"/\" \"{root}/hidden\"", reader.Ok($"LIST \"{root}/\" %"),
            StringComparison.Ordinal);
        Assert.Equal(
            $"""
            * LIST (\HasNoChildren) "/" "{root}/hidden/shown"
            * MYRIGHTS "{root}/hidden/shown" lr
            * STATUS "{root}/hidden/shown" (MESSAGES 0)
            t OK LIST completed
            """, reader.Ok("LIST \"\" *shown RETURN (MYRIGHTS STATUS (MESSAGES))"));
        Assert.Equal(
            $"* LIST (\\Noselect \\HasNoChildren) \"/\" \"{root}/Sent\"\nt OK LIST completed",
            reader.Ok("LIST \"\" Other*Sent RETURN (STATUS (MESSAGES))"));

        Assert.Equal([$"{root}/Sent", $"{root}/hidden/shown"], reader.Names("LSUB \"\" Other*"));
        reader.Ok($"UNSUBSCRIBE {owner.Shared("hidden/shown")}");
        owner.Ok("RENAME hidden secret");
        Assert.Equal([$"{root}/Sent"], reader.Names("LSUB \"\" Other*"));
        reader.Ok($"SUBSCRIBE {owner.Shared("secret/shown")}");
        Assert.Equal([$"{root}/Sent", $"{root}/secret/shown"], reader.Names("LSUB \"\" Other*"));
    }

    [Fact]
    public void A_folder_without_the_right_to_list_gets_the_replies_of_one_that_does_not_exist()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok($"SETACL Archive {reader.Address} lrk");
        owner.Ok($"SETACL Drafts {reader.Address} rswipkxtea");
        reader.Ok(ImapUser.Append("INBOX", "own"));
        string[] commands =
        [
            "STATUS # (MESSAGES)", "MYRIGHTS #", "GETACL #", "LISTRIGHTS # anyone", "SETACL # anyone lr",
            "DELETEACL # anyone", "GETQUOTAROOT #", "GETMETADATA # /shared/comment", "SETMETADATA # (/shared/a \"b\")",
            ImapUser.Append("#", "x"), "COPY 1 #", "MOVE 1 #", "DELETE #", $"RENAME # {owner.Shared("Archive/x")}",
            "RENAME # mine", "RENAME Junk #", "CREATE #", "LIST \"\" #", "SUBSCRIBE #", "UNSUBSCRIBE #", "EXAMINE #",
            "SELECT #",
        ];
        string[] Replies(string name)
        {
            reader.Ok("SELECT INBOX");
            return [.. commands.Select(command => reader.Ask(command.Replace("#", name, StringComparison.Ordinal)))];
        }

        string[] missing = Replies(owner.Shared("Missing"));
        Assert.StartsWith("t NO [NONEXISTENT]", missing[0], StringComparison.Ordinal);
        Assert.Equal(missing, Replies(owner.Shared("Drafts")));
        Assert.Equal(missing, Replies(owner.Shared("INBOX")));
        Assert.Equal(missing, Replies("\"Other Users/nobody@example.test/INBOX\""));
    }

    [Fact]
    public void No_right_crosses_a_tenant()
    {
        (ImapUser owner, _) = Pair();
        ImapUser stranger = Keep(host.NewStranger());
        Assert.Equal(
            owner.Expect("SETACL INBOX nobody@nowhere.test lr", "NO [CANNOT]"),
            owner.Ask($"SETACL INBOX {stranger.Address} lr"));

        owner.Ok("SETACL INBOX anyone lr");
        Assert.Empty(stranger.Names("LIST \"\" Other*"));
        stranger.Expect($"SELECT {owner.Shared("INBOX")}", "NO [NONEXISTENT]");
        stranger.Expect($"GETQUOTA \"Other Users/{owner.Address}\"", "NO [NONEXISTENT]");
        Pair().Reader.Ok($"SELECT {owner.Shared("INBOX")}");
        owner.Ok("DELETEACL INBOX anyone");
    }

    [Fact]
    public void Flags_and_removals_follow_the_rights_of_the_moment()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok(ImapUser.Append("Archive", "one", @"\Deleted"));
        owner.Ok($"SETACL Archive {reader.Address} lr");
        reader.Expect($"SELECT {owner.Shared("Archive")}", "OK [READ-ONLY]");
        reader.Ok("FETCH 1 BODY[]");
        reader.Expect(@"STORE 1 +FLAGS (\Seen)", NoPermission);
        reader.Expect("MOVE 1 INBOX", NoPermission);
        Assert.Contains("(RECENT 1 UNSEEN 1)", owner.Ok("STATUS Archive (RECENT UNSEEN)"), StringComparison.Ordinal);

        owner.Ok($"SETACL Archive {reader.Address} +si");
        Assert.Contains(
            @"[PERMANENTFLAGS (\Seen)]", reader.Expect($"SELECT {owner.Shared("Archive")}", "OK [READ-WRITE]"),
            StringComparison.Ordinal);
        reader.Expect(@"STORE 1 +FLAGS (\Flagged $Work)", NoPermission);
        Assert.Contains(@"\Deleted \Seen)", reader.Ok(@"STORE 1 FLAGS (\Seen \Flagged)"), StringComparison.Ordinal);
        reader.Ok(ImapUser.Append(owner.Shared("Archive"), "two", @"\Seen \Deleted \Draft $Work"));
        Assert.Matches(@"FLAGS \((\\Recent )?\\Seen\)", reader.Ok("FETCH 2 FLAGS"));
        reader.Expect("EXPUNGE", NoPermission);
        reader.Expect("MOVE 2 INBOX", NoPermission);

        owner.Ok($"SETACL Archive {reader.Address} -s");
        reader.Expect(@"STORE 1 -FLAGS (\Seen)", NoPermission);
        Assert.Contains("[PERMANENTFLAGS ()]", reader.Ok("NOOP"), StringComparison.Ordinal);
        reader.Ok("CLOSE");
        Assert.Contains("(MESSAGES 2)", owner.Ok("STATUS Archive (MESSAGES)"), StringComparison.Ordinal);
        Assert.Contains("(MESSAGES 0)", reader.Ok("STATUS Archive (MESSAGES)"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_withdrawn_right_is_gone_at_the_next_command_and_an_idling_session_is_closed()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok(ImapUser.Append("INBOX", "secret"));
        foreach (string command in (string[])["FETCH 1 BODY[]", "UID SEARCH ALL", "COPY 1 INBOX", "NOOP"])
        {
            ImapUser session = Keep(host.Again(reader));
            owner.Ok($"SETACL INBOX {reader.Address} lr");
            session.Ok($"SELECT {owner.Shared("INBOX")}");
            owner.Ok($"DELETEACL INBOX {reader.Address}");
            Assert.Equal(Withdrawn, session.Ask(command));
        }

        owner.Ok($"SETACL INBOX {reader.Address} lr");
        reader.Ok($"SELECT {owner.Shared("INBOX")}");
        reader.Idle();
        owner.Ok(ImapUser.Append("INBOX", "news"));
        Assert.Equal("* 2 EXISTS", reader.ReadLine());
        owner.Ok($"SETACL INBOX {reader.Address} -r");
        Assert.EndsWith(Withdrawn, reader.ReadReply(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_right_is_gone_for_a_command_that_was_sent_together_with_its_removal()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok(ImapUser.Append("INBOX", "secret"));
        owner.Ok($"SETACL INBOX {reader.Address} lra");
        reader.Ok($"SELECT {owner.Shared("INBOX")}");

        reader.Ok($"DELETEACL {owner.Shared("INBOX")} {reader.Address}\r\nt FETCH 1 BODY[]");

        Assert.Equal(Withdrawn, reader.ReadReply());
    }

    [Fact]
    public async Task Two_readers_who_move_the_same_messages_lose_none()
    {
        (ImapUser owner, ImapUser first) = Pair();
        ImapUser[] readers = [first, Pair().Owner];
        for (int number = 1; number <= 20; number++)
        {
            owner.Ok(ImapUser.Append("INBOX", $"m{number}", "$Work"));
        }

        foreach (ImapUser reader in readers)
        {
            owner.Ok($"SETACL INBOX {reader.Address} lrte");
            reader.Ok($"SELECT {owner.Shared("INBOX")}");
        }

        await Task.WhenAll(readers.Select(reader => Task.Run(() =>
            Enumerable.Range(1, 20).Select(uid => reader.Ok($"UID MOVE {uid} Trash")).ToList())));

        Assert.Contains("(MESSAGES 0)", owner.Ok("STATUS INBOX (MESSAGES)"), StringComparison.Ordinal);
        string trash = string.Concat(readers.Select(reader =>
            reader.Ok("SELECT Trash") + reader.Ask("UID FETCH 1:* (FLAGS BODY.PEEK[])")));
        Assert.All(
            Enumerable.Range(1, 20), n => Assert.Contains($"Subject: m{n}\n", trash, StringComparison.Ordinal));
        Assert.Contains("$Work) ", trash, StringComparison.Ordinal);
    }

    [Fact]
    public void The_quota_is_the_owners_and_a_refused_move_keeps_the_message()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        host.Admin("quota", "set", owner.Address, "--storage", "100K");
        owner.Ok($"SETACL INBOX {reader.Address} lri");
        reader.Ok(ImapUser.Append("INBOX", "large", padding: 200_000));
        reader.Ok("SELECT INBOX");

        Until.True(
            () => reader.Ok($"GETQUOTAROOT {owner.Shared("INBOX")}")
                .Contains($"* QUOTA \"Other Users/{owner.Address}\" (STORAGE 0 ", StringComparison.Ordinal),
            "the owner's quota is shown");
        reader.Expect($"MOVE 1 {owner.Shared("INBOX")}", "NO [OVERQUOTA]");
        reader.Expect(ImapUser.Append(owner.Shared("INBOX"), "large", padding: 200_000), "NO [OVERQUOTA]");
        Assert.Contains("(MESSAGES 1)", reader.Ok("STATUS INBOX (MESSAGES)"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_reader_can_still_move_and_remove_messages_of_an_owner_who_is_over_quota()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok(ImapUser.Append("INBOX", "large", padding: 200_000));
        owner.Ok($"SETACL INBOX {reader.Address} lrte");
        owner.Ok($"SETACL Trash {reader.Address} lrite");
        host.Admin("quota", "set", owner.Address, "--storage", "100K");
        reader.Ok($"SELECT {owner.Shared("INBOX")}");

        reader.Expect($"COPY 1 {owner.Shared("Trash")}", "NO [OVERQUOTA]");
        reader.Ok($"MOVE 1 {owner.Shared("Trash")}");
        reader.Ok($"SELECT {owner.Shared("Trash")}");
        reader.Ok("MOVE 1 INBOX");

        Assert.Contains("(MESSAGES 0)", owner.Ok("STATUS Trash (MESSAGES)"), StringComparison.Ordinal);
        Assert.Contains("(MESSAGES 1)", reader.Ok("STATUS INBOX (MESSAGES)"), StringComparison.Ordinal);
    }

    [Fact]
    public void New_folders_take_their_parents_grants_which_follow_renames_and_end_with_the_folder()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok("CREATE team");
        owner.Ok($"SETACL team {reader.Address} lrkx");
        owner.Ok("CREATE team/by-owner");
        reader.Ok($"CREATE {owner.Shared("team/deep/by-reader")}");
        reader.Expect($"CREATE {owner.Shared("top")}", NoPermission);
        reader.Ok($"RENAME {owner.Shared("team/deep")} {owner.Shared("team/by-owner/x/deep")}");
        reader.Expect($"RENAME {owner.Shared("team/by-owner")} mine", "NO [CANNOT]");
        reader.Expect($"RENAME {owner.Shared("team/by-owner")} {owner.Shared("top")}", NoPermission);
        owner.Ok("RENAME team crew");

        string[] names = ["crew", "crew/by-owner", "crew/by-owner/x", "crew/by-owner/x/deep"];
        Assert.Equal(
            names.Append("crew/by-owner/x/deep/by-reader").Select(name => owner.Shared(name).Trim('"')),
            reader.Names("LIST \"\" Other*"));

        reader.Ok($"DELETE {owner.Shared("crew")}");
        owner.Ok("CREATE crew");
        reader.Expect($"MYRIGHTS {owner.Shared("crew")}", "NO [NONEXISTENT]");
    }

    [Fact]
    public void A_grant_reveals_and_changes_nothing_outside_its_folder()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok(ImapUser.Append("INBOX", "private", "Secret"));
        owner.Ok("CREATE top/team");
        owner.Ok(ImapUser.Append("top/team", "open", "Old"));
        owner.Ok($"SETACL top/team {reader.Address} lrwk");
        owner.Ok("DELETE top");

        Assert.Contains(@"\Draft Old)", reader.Ok($"SELECT {owner.Shared("top/team")}"), StringComparison.Ordinal);
        owner.Ok(ImapUser.Append("INBOX", "private", "Hidden"));
        Assert.Equal("t OK NOOP completed", reader.Ok("NOOP"));
        owner.Ok(ImapUser.Append("top/team", "open", "New"));
        Assert.Contains(@"\Draft Old New \*)", reader.Ok("NOOP"), StringComparison.Ordinal);

        reader.Ok($"CREATE {owner.Shared("top/team/below")}");
        owner.Expect("STATUS top (MESSAGES)", "NO [NONEXISTENT]");
        owner.Ok("RENAME INBOX top/team/old");
        reader.Expect($"STATUS {owner.Shared("top/team/old")} (MESSAGES)", "NO [NONEXISTENT]");
        reader.Expect("STATUS \"Other Users/a&AAA-@example.test/INBOX\" (MESSAGES)", "NO [NONEXISTENT]");
    }

    [Fact]
    public void Unknown_rights_and_identifiers_change_nothing()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok($"SETACL INBOX {reader.Address} lrd");
        owner.Expect($"SETACL INBOX {reader.Address} lrQ", "BAD");
        owner.Expect($"SETACL INBOX {reader.Address} lr7", "BAD");
        owner.Expect("SETACL INBOX \"\" lr", "BAD");
        owner.Expect($"SETACL INBOX -{reader.Address} r", "NO [CANNOT] Negative rights");
        owner.Expect("SETACL INBOX $nogroup lr", "NO [CANNOT]");
        owner.Expect("SETACL INBOX \"@\" lr", "NO [CANNOT]");
        owner.Expect($"DELETEACL INBOX {owner.Address}", "NO [CANNOT] The owner");
        owner.Ok("DELETEACL INBOX nobody");
        reader.Expect($"SETACL {owner.Shared("INBOX")} {reader.Address} +a", NoPermission);
        reader.Expect($"GETACL {owner.Shared("INBOX")}", NoPermission);

        Assert.StartsWith(
            $"* ACL \"INBOX\" {owner.Address} lrswipkxteacd {reader.Address} lrted\n", owner.Ok("GETACL INBOX"),
            StringComparison.Ordinal);
        Assert.Contains("share.add", host.Admin("audit", "--target", owner.Address), StringComparison.Ordinal);
    }

    [Fact]
    public void Private_metadata_stays_private_and_mailbox_ids_are_unique()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok("SETMETADATA Trash (/private/comment \"mine\" /shared/comment \"ours\")");
        owner.Ok($"SETACL Trash {reader.Address} lrw");

        Assert.Equal(
            $"* METADATA {owner.Shared("Trash")} (/shared/comment \"ours\")\nt OK GETMETADATA completed",
            reader.Ok($"GETMETADATA (DEPTH infinity) {owner.Shared("Trash")} (/private /shared)"));
        reader.Expect($"SETMETADATA {owner.Shared("Trash")} (/private/comment NIL)", "NO [METADATA NOPRIVATE]");
        string listed = reader.Ok("LIST \"\" * RETURN (STATUS (MAILBOXID))");
        Assert.Equal(7, MailboxId().Matches(listed).DistinctBy(id => id.Value).Count());
    }

    [Fact]
    public void A_grant_follows_renamed_users_and_ends_while_the_owner_is_suspended()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok($"SETACL INBOX {reader.Address} lr");
        host.Admin("user", "rename", reader.Address, $"b{reader.Address}");
        host.Admin("user", "rename", owner.Address, $"c/d{owner.Address}");
        reader = Keep(host.Again(reader, $"b{reader.Address}"));

        string inbox = $"\"Other Users/c&IhU-d{owner.Address}/INBOX\"";
        ImapUser plain = Keep(host.Again(reader, reader.Address));
        Assert.Equal([inbox.Trim('"')], plain.Names("LIST \"\" Other*"));
        plain.Ok($"SELECT {inbox}");

        host.Admin("user", "suspend", $"c/d{owner.Address}");
        Assert.Equal(Withdrawn, plain.Ask("NOOP"));
        Assert.Empty(reader.Names("LIST \"\" Other*"));
        Keep(host.Again(reader, reader.Address)).Expect($"SELECT {inbox}", "NO [CONTACTADMIN]");
    }

    [Fact]
    public void An_own_folder_with_the_name_of_the_prefix_keeps_it()
    {
        (ImapUser owner, ImapUser reader) = Pair();
        owner.Ok($"SETACL INBOX {reader.Address} lr");
        reader.Expect("CREATE \"Other Users\"", NoPermission);
        reader.Expect("RENAME Junk \"Other Users/Junk\"", "NO [CANNOT]");

        host.ImportFolder(reader.Address, "Other Users.old");
        ImapUser later = Keep(host.Again(reader));
        Assert.Contains("\"Other Users 2/\"", later.Ok("NAMESPACE"), StringComparison.Ordinal);
        later.Ok("CREATE \"Other Users/new\"");
        Assert.Equal(
            ["Other Users", $"Other Users 2/{owner.Address}/INBOX", "Other Users/new", "Other Users/old"],
            later.Names("LIST \"\" Other*"));
        Assert.Contains("* 1 EXISTS", reader.Ok("SELECT \"Other Users/old\""), StringComparison.Ordinal);
    }

    [Fact]
    public void Members_of_a_shared_mailbox_have_their_rights_on_all_folders_by_both_ways_in()
    {
        (ImapUser writer, ImapUser reader) = Pair();
        string info = $"info-{writer.Address}";
        host.Admin("shared-mailbox", "add", info);
        host.Admin("shared-mailbox", "add-member", info, writer.Address, "--rights", "write");
        host.Admin("shared-mailbox", "add-member", info, reader.Address, "--rights", "read");
        writer.Expect($"SETACL INBOX {info} lr", "NO [CANNOT] A shared mailbox cannot get rights");
        writer.Ok($"CREATE \"Other Users/{info}/Orders\"");
        writer.Ok(ImapUser.Append($"\"Other Users/{info}/Orders\"", "order"));

        Assert.Equal(
            ["Archive", "Drafts", "INBOX", "Junk", "Orders", "Sent", "Trash"],
            reader.Names($"LSUB \"Other Users/{info}/\" *").Select(name => name.Split('/')[2]));
        ImapUser opened = Keep(host.Again(reader, $"{info}*{reader.Address}"));
        Assert.Contains(" NIL NIL", opened.Ok("NAMESPACE"), StringComparison.Ordinal);
        Assert.Contains("* 1 EXISTS", opened.Expect("SELECT Orders", "OK [READ-ONLY]"), StringComparison.Ordinal);
        string[] changes =
        [
            "CREATE new", "DELETE Orders", "RENAME Orders x", "RENAME INBOX x", ImapUser.Append("INBOX", "x"),
            "COPY 1 INBOX", "SETMETADATA \"\" (/private/a \"b\")", "SETACL INBOX anyone lr", "UNSUBSCRIBE Orders",
        ];
        Assert.All(changes, command => opened.Expect(command, NoPermission));
        Keep(host.Again(writer, $"{info}*{writer.Address}")).Ok("RENAME Orders Done");
    }

    public void Dispose()
    {
        _sessions.ForEach(session => session.Dispose());
        GC.SuppressFinalize(this);
    }

    [GeneratedRegex(@"MAILBOXID \([^)]+\)")]
    private static partial Regex MailboxId();

    private (ImapUser Owner, ImapUser Reader) Pair() =>
        (Keep(new(host.OwnersImap, host.NextUser())), Keep(new(host.ReadersImap, host.NextUser())));

    private ImapUser Keep(ImapUser session)
    {
        _sessions.Add(session);
        return session;
    }
}

public sealed class SharedFolderTests(SharingNode host) : SharedFolderScenarios(host), IClassFixture<SharingNode>;

[Collection(nameof(Serial))]
public sealed class SharedFolderClusterTests(SharingCluster host)
    : SharedFolderScenarios(host), IClassFixture<SharingCluster>;
