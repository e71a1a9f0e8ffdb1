using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Recreates the spool schema from before outbound delivery, in both engines.</summary>
internal static class OldSpool
{
    /// <summary>Undoes the later schema changes.</summary>
    public const string Undo =
        """
        DROP TABLE auto_replied; DROP TABLE auto_reply; DROP TABLE signing_key; DROP TABLE sent_recipients;
        DROP TABLE domain_trouble; DROP INDEX spool_queue; DROP INDEX spool_untold; DROP INDEX spool_held;
        ALTER TABLE spool DROP COLUMN destination; ALTER TABLE spool DROP COLUMN marks;
        ALTER TABLE spool DROP COLUMN forwarded_by; ALTER TABLE tenant DROP COLUMN dmarc;
        ALTER TABLE tenant DROP COLUMN search_index; DROP TABLE sts_policy;
        DELETE FROM schema_version WHERE version >= (SELECT version FROM schema_version WHERE name LIKE '%outbound%');
        """;

    /// <summary>The nodes are marked as stopped too, because this upgrade is refused while one has a lease.</summary>
    private const string UndoEntities =
        "ALTER TABLE node DROP CONSTRAINT node_needs_mailcluster_0_6_or_newer; UPDATE node SET state = 3;";

    /// <summary>Undoes the full-text index and all later migrations, which differ between the engines.</summary>
    public const string UndoSqliteIndex =
        LaterMigrations.UndoSqliteTriggers + LaterMigrations.Undo + UndoSqliteRestoreAndUsage +
        """
        DROP TABLE indexed_text; DROP TABLE text_index;
        DROP TRIGGER count_inserted_message; DROP TRIGGER count_deleted_message; DROP TRIGGER count_updated_message;
        DROP TRIGGER count_recent_messages; DROP TRIGGER delete_unfinished_copy;
        """ + UndoFolderCounts;

    /// <inheritdoc cref="UndoSqliteIndex"/>
    public const string UndoPostgresIndex = UndoEntities +
        LaterMigrations.UndoPostgresTriggers + LaterMigrations.Undo + UndoPostgresRestoreAndUsage +
        """
        DROP TABLE indexed_text;
        DROP FUNCTION queue_text_removals, count_messages, count_recent_messages CASCADE;
        """ + UndoFolderCounts;

    private const string UndoSqliteRestoreAndUsage =
        """
        DROP TRIGGER keep_folder_name; DROP TRIGGER keep_keyword_name;
        DROP TRIGGER usage_of_inserted_tenant; DROP TRIGGER usage_of_deleted_tenant;
        DROP TRIGGER usage_of_inserted_domain; DROP TRIGGER usage_of_deleted_domain;
        DROP TRIGGER usage_of_inserted_account; DROP TRIGGER usage_of_removed_account;
        DROP TRIGGER usage_of_restored_account; DROP TRIGGER usage_of_inserted_message;
        DROP TRIGGER usage_of_deleted_message; DROP TRIGGER usage_of_removed_message;
        DROP TRIGGER usage_of_inserted_traffic; DROP TRIGGER usage_of_updated_traffic;
        """ + UndoRestoreAndUsage;

    private const string UndoPostgresRestoreAndUsage =
        """
        DROP FUNCTION keep_keyword_name, keep_folder_name, add_mail_usage, usage_of_messages, usage_of_users,
            usage_of_removed_users, usage_of_traffic CASCADE;
        """ + UndoRestoreAndUsage;

    private const string UndoRestoreAndUsage =
        """
        DROP TABLE more_keyword; ALTER TABLE message DROP COLUMN more_keywords;
        DROP TABLE usage_total; DROP TABLE removed_domain; DROP TABLE removed_folder;
        ALTER TABLE account DROP COLUMN removed_forwarding; ALTER TABLE message DROP COLUMN former_keywords;
        """;

    private const string UndoFolderCounts =
        """
        DROP TABLE unfinished_copy; DROP INDEX message_folder;
        ALTER TABLE folder DROP COLUMN messages; ALTER TABLE folder DROP COLUMN unseen;
        ALTER TABLE folder DROP COLUMN deleted; ALTER TABLE folder DROP COLUMN recent;
        ALTER TABLE folder DROP COLUMN wire_octets;
        """;

    /// <summary>A kind of cached text that is no longer used.</summary>
    private const CachedText OldHead = (CachedText)7;

    private const string Columns =
        "tenant, shard, local, body, octets, wire_octets, sender, recipient, mailbox, body_type, smtputf8, "
        + "authenticated_user, queued, attempts, next_attempt, last_error, traits";

    /// <summary>Inserts another copy for the same mailbox, as a node of the previous version does.</summary>
    private const string Write =
        $"INSERT INTO spool (id, {Columns}) SELECT max(id) + 1, {Columns} FROM spool GROUP BY {Columns}";

    /// <summary>
    /// Asserts that a store with the old schema opens with all of its queued mail, and that a node of the old version
    /// can still write to it.
    /// </summary>
    /// <param name="execute">Runs SQL directly in the database, bypassing the store.</param>
    public static async Task AssertOpensWholeAsync(
        Func<Task<IMailStore>> open, Func<string, Task> execute, string undoIndex)
    {
        var token = TestContext.Current.CancellationToken;
        SpoolRow row;
        await using (var store = await open())
        {
            var alice = await store.AddUserAsync();
            var body = store.Body("text");
            row = store.Remote(default, body) with { Mailbox = alice, Remote = null };
            Assert.Equal(
                CommitOutcome.Committed, await store.CommitAsync(body, new StoreOperation.InsertSpool(row)));
            await store.MessageCache.WriteAsync([new(row.Body, OldHead, [1])], token);
        }

        await execute(undoIndex + Undo);
        await execute(Write);

        await using var opened = await open();
        Assert.Equal(2, opened.Spool.Count);
        Assert.Empty(await opened.MessageCache.ReadAsync(OldHead, [row.Body], token));
        await execute(Write);
        var rows = await opened.Spool.ListAsync(new SpoolFilter(), default, 10, token);
        Assert.Equal(Enumerable.Range(0, 3).Select(at => row with { Id = new SpoolId(row.Id.Value + at) }), rows);
        Assert.Equal(ReportWishes.None, rows[2].Envelope.Wishes);
        Assert.Equal(rows, await opened.Spool.ListDueAsync(row.Mailbox, row.Queued, 10, token));

        var queue = new QueueKey("remote.test", new TenantId(1));
        var remote = opened.Remote(queue, new StoreOperation.InsertBody(row.Body, default, row.Octets, 0));
        Assert.Equal(CommitOutcome.Committed, await opened.CommitAsync(new StoreOperation.InsertSpool(remote)));
        Assert.Equal(queue, Assert.Single(await opened.Outbound.ListQueuesAsync(null, 10, token)).Queue);
    }
}
