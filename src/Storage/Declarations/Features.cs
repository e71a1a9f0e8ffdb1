namespace MailCluster.Storage.Declarations;

/// <summary>
/// Lists what each feature stores. Removal, erasure, renames, export, import and restore all work from this list. A
/// test compares it with the schema of both engines.
/// </summary>
internal static class Features
{
    /// <remarks>
    /// Rows are erased and copied in this order. The folders come last, because a commit is refused once its folder is
    /// gone.
    /// </remarks>
    public static readonly IReadOnlyList<Feature> All =
    [
        .. ContentFeatures.All, .. SharingFeatures.All, .. DirectoryFeatures.All, .. AccessFeatures.All,
        .. PolicyFeatures.All, ContentFeatures.Folders,
    ];

    /// <summary>The tables and views, of either engine, that belong to no user, domain or tenant.</summary>
    public static readonly IReadOnlyList<string> OfHost =
    [
        // The store and the cluster.
        "schema_version", "id_block", "commit_token", "history", "store_rollback", "write_receipt", "cluster_version",
        "node", "node_answer", "shard", "job", "restore_job", "schema_pending", "upgrade_clock", "store_value",

        // Bodies and their indexes. They are deleted when no message refers to them.
        "body", "body_chunk", "body_tail", "body_store", "body_walk", "staged", "unreferenced", "sealed_frame",
        "loose_object", "unmoved_body", "pack", "packed_body", "message_cache", "text_index", "text_removal",
        "replaced_pack", "body_fault",

        // The bytes of new objects, until a copy of the bucket has them. Their keys are in the rows of the bodies.
        "spare_object", "spare_piece",

        // Triggers and jobs derive these from other tables.
        "counter", "usage_total", "merged_usage", "host_usage", "host_size", "changed_domain", "certificate_checksum",
        "activity",

        // The host's keys and settings.
        "data_key", "wrapped_data_key", "master_key_holder", "console_key", "acme_account", "acme_order",
        "acme_challenge", "source_address", "destination_sending", "password_rule", "junk_model", "push_key",
        "name_server", "default_routing", "default_login_domain", "door",

        // Plans, and the usage that must outlive its tenant for billing.
        "service_plan", "plan_sending", "daily_usage",

        // These describe remote servers.
        "domain_trouble", "sts_policy", "greylist", "report_count", "report_refusal", "sender_volume",
        "old_mail_failure",
    ];

    public static IEnumerable<DeclaredTable> Tables => All.SelectMany(static feature => feature.Tables);
}
