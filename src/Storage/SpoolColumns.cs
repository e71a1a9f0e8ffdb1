using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage;

/// <summary>Maps the columns of a spool row to a queued message, on both engines.</summary>
internal static class SpoolColumns
{
    private static readonly SqlQuery<SpoolRow> Columns = SqlQuery.Of(static list => list, DeclareRow);

    /// <summary>The column list that <see cref="Read"/> expects.</summary>
    public static string Names => Columns.Sql;

    public static SpoolRow Read(ISqlRow row) => Columns.Read(row);

    private static Func<ISqlRow, SpoolRow> DeclareRow(SqlFields fields)
    {
        var id = fields.Number("id");
        var mailbox = fields.Number("mailbox");
        var body = fields.Number("body");
        var octets = fields.Number("octets");
        var wireOctets = fields.Number("wire_octets");
        var readEnvelope = DeclareEnvelope(fields);
        var queued = fields.Time("queued");
        var attempts = fields.Number("attempts");
        var nextAttempt = fields.Number("next_attempt");
        var lastError = fields.TextOrNull("last_error");
        var traits = fields.Number("traits");
        var destination = fields.TextOrNull("destination");
        var tenant = fields.Number("tenant");
        var marks = fields.Number("marks");
        var forwardedBy = fields.TextOrNull("forwarded_by");
        var route = fields.TextOrNull("route");
        return row =>
        {
            var envelope = readEnvelope(row);
            var next = nextAttempt(row);
            return new(
                new SpoolId(id(row)), new MailboxId(mailbox(row)), new BodyId(body(row)), (uint)octets(row),
                (uint)wireOctets(row), envelope, queued(row), (int)attempts(row),
                next == SpoolText.Never ? null : DateTimeOffset.FromUnixTimeMilliseconds(next), lastError(row),
                (MessageTraits)traits(row))
            {
                Remote = destination(row) is not { } domain ? null : RemoteCopy.Stored(
                    new QueueKey(domain, new TenantId(tenant(row))), (SpoolMarks)marks(row), forwardedBy(row),
                    envelope.Origin, OriginText.ReadRoute(route(row))),
            };
        };
    }

    private static Func<ISqlRow, SpoolEnvelope> DeclareEnvelope(SqlFields fields)
    {
        var sender = fields.Text("sender");
        var recipient = fields.Text("recipient");
        var bodyType = fields.Text("body_type");
        var isUtf8 = fields.Flag("CAST(smtputf8 AS integer)");
        var user = fields.TextOrNull("authenticated_user");
        var notify = fields.TextOrNull("notify");
        var orcpt = fields.TextOrNull("orcpt");
        var ret = fields.TextOrNull("ret");
        var envid = fields.TextOrNull("envid");
        var origin = fields.TextOrNull("origin");
        var aliasTarget = fields.TextOrNull("alias_target");
        var others = fields.TextOrNull("other_recipients");
        return row => new(sender(row), recipient(row), SpoolText.BodyKind(bodyType(row)), isUtf8(row), user(row))
        {
            Wishes = SpoolText.ReadDsnOptions(notify(row), orcpt(row), ret(row), envid(row)),
            Origin = OriginText.ReadOrigin(origin(row)),
            AliasTarget = aliasTarget(row),
            Others = SpoolText.Others(others(row)),
        };
    }
}
