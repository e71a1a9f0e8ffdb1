using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Filters.Learning;
using MailCluster.Storage.Stores.Filters.Sieve;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Storage.Stores.Outbound.Feedback;
using MailCluster.Storage.Stores.Outbound.Webhooks;

namespace MailCluster.Storage.Stores;

/// <summary>The operations of the commit path for which both engines run the same statements.</summary>
internal static class PortableWrites
{
    public static bool Includes(StoreOperation operation) =>
        operation is StoreOperation.RecordAudit or StoreOperation.RecordSieveMarks or StoreOperation.RecordLessons
            or StoreOperation.RecordEvent or StoreOperation.TakeReportCounts or StoreOperation.RecordReportRefusal
            or StoreOperation.RestartLifetime or StoreOperation.DescribeFolder;

    /// <summary>Returns no statement for an operation of another kind.</summary>
    public static IEnumerable<(string Sql, object[] Values)> StatementsOf(StoreOperation operation) => operation switch
    {
        StoreOperation.RecordAudit audit => AuditSql.StatementsOf(audit.Entry, audit.Now),
        StoreOperation.RecordEvent record => [WebhookQueue.StatementOf(record.Event)],
        StoreOperation.DescribeFolder describe => FolderDescriptionSql.Of(describe),
        StoreOperation.RecordLessons lessons => LessonStore.StatementsOf(lessons),
        StoreOperation.TakeReportCounts take => [ReportCountStore.StatementOf(take)],
        StoreOperation.RecordReportRefusal refusal => [ReportCountStore.StatementOf(refusal)],
        StoreOperation.RestartLifetime restart =>
            [("UPDATE spool SET queued = $2 WHERE id = $1", [restart.Id.Value, restart.Now.ToUnixTimeMilliseconds()])],
        _ => SieveDeliveryStore.StatementsOf(operation),
    };
}
