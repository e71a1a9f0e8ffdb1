using MailCluster.Actors.Storage;
using MailCluster.Storage.Notices;
using MailCluster.Storage.Stores.Access;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Upgrades;

/// <summary>
/// Finishes the upgrade that an earlier version has left unfinished. This version cannot run beside the release before
/// that one, so the migrators do this before their first script (decision 92).
/// </summary>
internal static partial class EarlierUpgrade
{
    /// <summary>The sender of the notice. No node has this name, so all of them act on it.</summary>
    private const string Sender = "migration";

    private static readonly AuditActor Actor = new("upgrade-finish", AuditActor.HostRole, "");

    /// <summary>Keeps old nodes from joining, and from renewing their leases, until the transaction ends.</summary>
    /// <remarks>Afterwards the trigger check_old_node refuses them. Other nodes keep renewing their leases.</remarks>
    public static async ValueTask LockOldNodesAsync(ISqlSession session)
    {
        await UpgradeStore.LockJoinsAsync(session).ConfigureAwait(false);
        _ = await session.RunAsync("SELECT FROM node WHERE wire_version < $1 FOR UPDATE", Release.Previous.WireVersion)
            .ConfigureAwait(false);
    }

    /// <summary>The caller must have checked, in the same transaction, that no old node runs.</summary>
    public static async ValueTask FinishAsync(ISqlSession session, SchemaState schema, DateTimeOffset now)
    {
        await UpgradeStore.RequirePendingAsync(session, schema.Applied).ConfigureAwait(false);

        var entry = new AuditEntry(Actor, "upgrade.finish", null, "host", null)
            .Set("version", SourceOf(schema), TargetOf(schema));
        foreach (var (sql, values) in AuditSql.StatementsOf(entry, now))
        {
            _ = await session.RunAsync(sql, values).ConfigureAwait(false);
        }

        if (!schema.IsSqlite)
        {
            // Running nodes of the previous release then turn on the features that have waited for the finish.
            var notice = ChangeNotice.OfHost(Topics.Jobs);
            _ = await NoticeChannel.SendAsync(session, Sender, notice.Notices).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the version whose upgrade is unfinished.</summary>
    public static string TargetOf(SchemaState schema) => NameOf(schema.Applied, schema);

    /// <summary>Returns the version that can no longer start after the finish.</summary>
    public static string SourceOf(SchemaState schema) => NameOf(schema.Required, schema);

    /// <summary>Call it after the commit, with the schema from before the finish.</summary>
    public static void Log(ILogger log, SchemaState before) => LogFinished(log, TargetOf(before), SourceOf(before));

    private static string NameOf(long version, SchemaState schema) =>
        Release.Find(version, schema.IsSqlite)?.Name ?? FormattableString.Invariant($"schema {version}");

    [LoggerMessage(6101, LogLevel.Information,
        "The earlier upgrade to {Version} was not finished, so this start has finished it. Version {Previous} can no "
            + "longer start.")]
    private static partial void LogFinished(ILogger log, string version, string previous);
}
