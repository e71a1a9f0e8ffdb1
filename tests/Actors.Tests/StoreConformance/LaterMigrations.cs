namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Undoes the migrations from "secrets" onwards, newest first. The SQL is the same for both engines.</summary>
internal static class LaterMigrations
{
    public const string Undo =
        "DROP INDEX spool_tenant; " +
        UndoJmapSending +
        UndoLanguage +
        UndoParties +
        UndoEmailIndex +
        UndoHostLocks +
        UndoPlans +
        UndoUploads +
        UndoPush +
        UndoAccountLinks +
        UndoProviderOptions +
        UndoImportOwners +
        UndoIdentities +
        UndoPersons +
        UndoDigestIndex +
        UndoSingleSignOn +
        UndoReports +
        UndoWebhooks +
        UndoJunk +
        UndoSharing +
        UndoPasses +
        UndoExpiryArchiveMetadata +
        UndoUserMoves +
        UndoSwitches +
        UndoFormerNames +
        UndoPasswordRule +
        UndoSubjectsAndMx +
        UndoPeople +
        UndoRecovery +
        UndoJobs +
        UndoOrigin +
        UndoDirectoryRouting +
        UndoLocalCopies +
        UndoSendingPolicy + UndoIncomingPolicy + UndoSieve + UndoTextIndex + UndoObjects + UndoScheduling
        + UndoCalendars + UndoDirectories + UndoDkimRotation + UndoCertificates + UndoRenames + UndoSecondFactor
        + UndoWebSessions + UndoAccess + UndoSecrets + UndoCounters;

    private const string UndoEmailIndex = "DROP TABLE email_index; DROP TABLE email_row; DROP TABLE thread_link; ";

    /// <summary>Triggers are dropped differently on each engine. Run this before <see cref="Undo"/>.</summary>
    public const string UndoSqliteTriggers =
        "DROP VIEW host_usage; DROP VIEW host_size; DROP VIEW certificate_checksum; "
        + "DROP TRIGGER note_new_domain; DROP TRIGGER note_renamed_domain; DROP TRIGGER note_removed_domain; "
        + "DROP TRIGGER note_deleted_key; DROP TRIGGER note_discarded_key; DROP TABLE changed_domain; "
        + "DROP TRIGGER end_web_sessions_of_account; DROP TRIGGER end_web_sessions_of_tenant; "
        + "DROP TRIGGER usage_of_collections; DROP TRIGGER usage_of_moved_collections; "
        + "DROP TRIGGER count_inserted_spool; DROP TRIGGER count_deleted_spool; "
        + "DROP TRIGGER count_inserted_trace_block; DROP TRIGGER count_deleted_trace_block; "
        + "DROP TRIGGER count_updated_trace_block; "
        + "DROP TRIGGER draw_id_of_account; DROP TRIGGER draw_id_of_tenant; "
        + "DROP TRIGGER follow_person; DROP TRIGGER forget_restored_user; "
        + "DROP TRIGGER rename_annotations; DROP TRIGGER delete_annotations; "
        + "DROP TRIGGER rename_shares; DROP TRIGGER delete_shares; "
        + "DROP TRIGGER rename_collection_shares; DROP TRIGGER delete_collection_shares; "
        + "DROP TRIGGER book_of_inserted_tenant; DROP TRIGGER book_of_updated_tenant; "
        + "DROP TRIGGER book_of_updated_domain; DROP TRIGGER book_of_inserted_account; "
        + "DROP TRIGGER book_of_deleted_account; DROP TRIGGER book_of_updated_account; "
        + "DROP TRIGGER book_of_inserted_group; DROP TRIGGER book_of_deleted_group; "
        + "DROP TRIGGER book_of_updated_group; DROP TRIGGER book_of_inserted_address; "
        + "DROP TRIGGER book_of_deleted_address; DROP TRIGGER book_of_updated_address; "
        + "DROP TRIGGER book_of_hidden_account; DROP TRIGGER book_of_hidden_tenant; "
        + "DROP TRIGGER book_of_host_account; DROP TRIGGER book_of_host_tenant; DROP TRIGGER clear_suspension; "
        + "DROP TRIGGER book_of_account_plan; DROP TRIGGER delete_group; DROP TRIGGER delete_group_address; "
        + "DROP TRIGGER usage_of_moved_account; ";

    /// <inheritdoc cref="UndoSqliteTriggers"/>
    public const string UndoPostgresTriggers =
        "DROP VIEW host_usage, host_size; DROP TABLE merged_usage; DROP FUNCTION sum_merged_usage CASCADE; "
        + "DROP VIEW certificate_checksum; DROP TABLE changed_domain; "
        + "DROP FUNCTION note_changed_domain, count_certificates CASCADE; "
        + "DROP FUNCTION usage_of_collections, usage_of_moved_collections CASCADE; "
        + "DROP FUNCTION count_rows, count_quarantine, count_audit, count_trace_events CASCADE; "
        + "DROP FUNCTION count_released_objects, clear_suspension CASCADE; "
        + "DROP FUNCTION refuse_commit_after_rollback CASCADE; "
        + "DROP TABLE write_receipt; "
        + "DROP FUNCTION draw_permanent_id, follow_person, forget_restored_user CASCADE; "
        + "DROP FUNCTION rename_annotations, delete_annotations CASCADE; "
        + "DROP FUNCTION rename_shares, delete_shares, delete_group, delete_group_address CASCADE; "
        + "DROP FUNCTION rename_collection_shares, delete_collection_shares CASCADE; "
        + "DROP FUNCTION restart_tenant_book, log_tenant_book, add_tenant_book_change CASCADE; "
        + "DROP FUNCTION end_web_sessions, refuse_node_without_body_tails, refuse_node_without_sealing CASCADE; ";

    private const string UndoJobs =
        "DROP TABLE job; DROP INDEX spool_local_next; DROP INDEX spool_local_queued; DROP INDEX spool_remote_next; "
        + "DROP INDEX spool_held_junk; DROP INDEX tenant_without_index; DROP INDEX tenant_retention_days; "
        + "DROP INDEX domain_retention_days; DROP INDEX account_retention_days; DROP INDEX IF EXISTS domain_not_ascii; ";

    /// <summary>This comes last, because SQLite alters no table while a trigger names a missing one.</summary>
    private const string UndoCounters = "DROP TABLE counter; ";

    private const string UndoSubjectsAndMx = "DROP TABLE tenant_trace; DROP TABLE domain_mx; ";

    /// <summary>The other tables with this column are dropped.</summary>
    private const string UndoJmapSending =
        "DROP TABLE jmap_identity; DROP TABLE jmap_submission; DROP TABLE jmap_journal; "
        + "ALTER TABLE auto_reply DROP COLUMN html; ALTER TABLE auto_reply DROP COLUMN as_given; "
        + "ALTER TABLE sieve_script DROP COLUMN jmap_id; ";

    private const string UndoPersons = "ALTER TABLE auto_reply DROP COLUMN set_by; DROP TABLE import_ledger; ";

    private const string UndoPlans =
        "DROP TABLE service_plan; DROP TABLE plan_sending; DROP TABLE storage_warning; DROP TABLE daily_usage; "
        + "DROP INDEX tenant_plan; DROP INDEX tenant_limited; DROP INDEX account_plan; DROP INDEX account_tenant_plan; "
        + "ALTER TABLE account DROP COLUMN plan; ALTER TABLE tenant DROP COLUMN plan; "
        + "ALTER TABLE tenant DROP COLUMN domains_max; ALTER TABLE tenant DROP COLUMN host_switches_on; ";

    private const string UndoImportOwners = "DROP INDEX import_mark_owner; ";

    /// <summary>The new columns of login_provider are dropped with their table.</summary>
    private const string UndoProviderOptions =
        "ALTER TABLE api_token DROP COLUMN is_for_scim; DROP INDEX user_group_external_id; ";

    private const string UndoUploads = "DROP TABLE upload; ";

    private const string UndoPush = "DROP TABLE push_key; DROP TABLE push_subscription; ";

    private const string UndoAccountLinks =
        "DROP TABLE account_link; DROP TABLE recovery_address; ALTER TABLE tenant DROP COLUMN forbids_recovery; ";

    private const string UndoDigestIndex = "DROP INDEX tenant_quarantine_digest; ";

    private const string UndoIdentities =
        "DROP TABLE former_user; DROP INDEX account_permanent_id; DROP INDEX tenant_permanent_id; "
        + "ALTER TABLE tenant DROP COLUMN permanent_id; ALTER TABLE account DROP COLUMN permanent_id; "
        + "ALTER TABLE account DROP COLUMN void_before; ALTER TABLE account DROP COLUMN name_released; "
        + "ALTER TABLE account DROP COLUMN reactivated; ";

    private const string UndoSingleSignOn =
        "DROP TABLE login_provider; DROP INDEX account_provider_subject; DROP INDEX account_external_id; "
        + "ALTER TABLE account DROP COLUMN provider_subject; ALTER TABLE account DROP COLUMN external_id; "
        + "ALTER TABLE account DROP COLUMN given_name; ALTER TABLE account DROP COLUMN family_name; ";

    private const string UndoReports =
        "DROP TABLE received_report; DROP TABLE report_row; DROP TABLE complaint; DROP TABLE complaint_hold; "
        + "DROP TABLE report_count; DROP TABLE report_refusal; DROP TABLE further_complaint; ";

    private const string UndoWebhooks = "DROP TABLE webhook; DROP TABLE webhook_event; ";

    private const string UndoJunk =
        "DROP TABLE sender_verdict; DROP TABLE mailbox_protocol; DROP TABLE junk_filing; "
        + "DROP TABLE junk_lesson; DROP TABLE junk_model; DROP TABLE tenant_junk_opt_out; DROP TABLE correspondent; "
        + "DROP TABLE quarantine_digest; ";

    private const string UndoSharing =
        "DROP TABLE user_group; DROP TABLE group_address; DROP TABLE group_member; DROP TABLE share; "
        + "DROP TABLE collection_view; DROP TABLE tenant_book_change; ALTER TABLE tenant DROP COLUMN address_book; "
        + "DROP TABLE unsubscribed_share; ALTER TABLE account DROP COLUMN is_shared; "
        + "ALTER TABLE account DROP COLUMN is_master; ALTER TABLE account DROP COLUMN copies_sent; ";

    private const string UndoPasses =
        "ALTER TABLE import_mark DROP COLUMN body; ALTER TABLE import_mark DROP COLUMN note; "
        + "ALTER TABLE folder DROP COLUMN own_uids_from; ";

    private const string UndoSwitches =
        "ALTER TABLE account DROP COLUMN switches_off; ALTER TABLE account DROP COLUMN switches_on; "
        + "ALTER TABLE account DROP COLUMN contained; ALTER TABLE tenant DROP COLUMN switches_off; ";

    private const string UndoParties =
        "DROP INDEX account_any_retention; DROP INDEX account_own_retention; DROP INDEX domain_own_retention; "
        + "ALTER TABLE account DROP COLUMN own_storage_octets; "
        + "ALTER TABLE account DROP COLUMN own_retention_days; "
        + "ALTER TABLE domain DROP COLUMN own_storage_octets; "
        + "ALTER TABLE domain DROP COLUMN own_retention_days; "
        + "ALTER TABLE removed_domain DROP COLUMN own_storage_octets; "
        + "ALTER TABLE removed_domain DROP COLUMN own_retention_days; "
        + "ALTER TABLE account DROP COLUMN host_switches_off; "
        + "ALTER TABLE account DROP COLUMN host_switches_on; "
        + "ALTER TABLE account DROP COLUMN suspended_by; "
        + "ALTER TABLE account DROP COLUMN replaced_hash; "
        + "ALTER TABLE tenant DROP COLUMN host_switches_off; ";

    private const string UndoUserMoves = "DROP TABLE user_move; ";

    private const string UndoExpiryArchiveMetadata =
        "DROP TABLE tenant_expiry; DROP TABLE tenant_archive; DROP TABLE annotation; ";

    private const string UndoHostLocks = "DROP TABLE tenant_lock; DROP TABLE user_lock; DROP TABLE termination; ";

    private const string UndoFormerNames = "DROP TABLE former_name; ";

    private const string UndoPasswordRule = "DROP TABLE password_rule; ";

    private const string UndoRecovery = "DROP TABLE body_walk; DROP TABLE IF EXISTS store_rollback; ";

    private const string UndoPeople =
        "DROP TABLE invitation; DROP TABLE last_login; ALTER TABLE account DROP COLUMN display_name; "
        + "ALTER TABLE account DROP COLUMN folded_name; ALTER TABLE account DROP COLUMN must_change_password; "
        + "ALTER TABLE auto_reply DROP COLUMN paused_ends; ALTER TABLE auto_reply DROP COLUMN time_zone; ";

    private const string UndoLocalCopies = "DROP TABLE body_tail; ALTER TABLE spool DROP COLUMN other_recipients; ";

    private const string UndoDirectoryRouting =
        "ALTER TABLE tenant_directory DROP COLUMN client_key; ALTER TABLE account DROP COLUMN directory_no_login; "
        + "ALTER TABLE alias DROP COLUMN from_group; ";

    private const string UndoOrigin =
        "ALTER TABLE spool DROP COLUMN origin; ALTER TABLE spool DROP COLUMN route; "
        + "ALTER TABLE spool DROP COLUMN alias_target; ";

    private const string UndoSendingPolicy =
        "DROP TABLE source_address; DROP TABLE tenant_sending; DROP TABLE account_sending; "
        + "DROP TABLE destination_sending; DROP TABLE send_as; ";

    private const string UndoIncomingPolicy =
        "DROP TABLE greylist; DROP TABLE tenant_sender; DROP TABLE user_sender; DROP TABLE tenant_quarantine; "
        + "DROP TABLE quarantine; ";

    private const string UndoSieve =
        "DROP TABLE sieve_script; DROP TABLE sieve_mark; ";

    private const string UndoTextIndex =
        "DROP TABLE text_part; DROP TABLE text_segment; DROP TABLE IF EXISTS text_removal; ";

    private const string UndoObjects =
        "DROP TABLE sealed_frame; DROP TABLE loose_object; DROP TABLE unmoved_body; DROP TABLE body_store; "
        + "ALTER TABLE body DROP COLUMN object; ALTER TABLE staged DROP COLUMN sealed; "
        + "ALTER TABLE staged DROP COLUMN object; ";

    private const string UndoScheduling = "DROP INDEX alias_target_by_target; ";

    private const string UndoCalendars =
        "DROP TABLE collection; DROP TABLE collection_item; DROP TABLE collection_tombstone; "
        + "DROP TABLE published_calendar; ALTER TABLE mailbox DROP COLUMN collection_octets; ";

    private const string UndoDirectories =
        "DROP TABLE tenant_directory; ALTER TABLE account DROP COLUMN directory_key; "
        + "ALTER TABLE account DROP COLUMN directory_suspended; ALTER TABLE alias DROP COLUMN from_directory; ";

    private const string UndoDkimRotation =
        "DROP TABLE domain_setting; ALTER TABLE signing_key DROP COLUMN activated; ";

    private const string UndoCertificates =
        "DROP TABLE certificate; DROP TABLE certificate_key; DROP TABLE acme_account; DROP TABLE acme_order; "
        + "DROP TABLE acme_challenge; ";

    private const string UndoRenames =
        "DROP TABLE IF EXISTS node_answer; DROP TABLE restore_job; ALTER TABLE domain DROP COLUMN owned_since; "
        + "ALTER TABLE account DROP COLUMN restored_from; ";

    private const string UndoSecondFactor =
        "DROP TABLE second_factor; ALTER TABLE account DROP COLUMN has_second_factor; "
        + "ALTER TABLE tenant DROP COLUMN requires_second_factor; ";

    private const string UndoWebSessions =
        "DROP TABLE web_session; DROP TABLE console_key; DROP TABLE activity; DROP TABLE recent_login; ";

    private const string UndoAccess =
        "DROP TABLE administrator; DROP TABLE api_token; DROP TABLE audit; DROP TABLE domain_claim; "
        + "ALTER TABLE account DROP COLUMN suspended_by_host; ALTER TABLE domain DROP COLUMN was_claimed; ";

    private const string UndoSecrets =
        "DROP TABLE data_key; DROP TABLE wrapped_data_key; DROP TABLE IF EXISTS master_key_holder; ";

    private const string UndoLanguage =
        "ALTER TABLE account DROP COLUMN language; ALTER TABLE tenant DROP COLUMN language; " +
        "ALTER TABLE account DROP COLUMN browser_language; ";
}
