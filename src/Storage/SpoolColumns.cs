using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sending;

namespace MailCluster.Storage;

/// <summary>Maps the columns of a spool row to a queued message, on both engines.</summary>
internal static class SpoolColumns
{
    /// <summary>The column list that <see cref="Read(ISqlRow)"/> expects.</summary>
    public const string Names =
        "id, mailbox, body, octets, wire_octets, sender, recipient, body_type, CAST(smtputf8 AS integer), "
        + "authenticated_user, queued, attempts, next_attempt, last_error, traits, destination, tenant, marks, "
        + "notify, orcpt, ret, envid, forwarded_by, origin, route, alias_target, other_recipients";

    public static SpoolRow Read(ISqlRow row) => Read(row, OriginText.ReadOrigin(TextOrNull(row, 23)));

    private static SpoolRow Read(ISqlRow row, MailOrigin? origin) => new(
        new SpoolId(row.Number(0)),
        new MailboxId(row.Number(1)),
        new BodyId(row.Number(2)),
        (uint)row.Number(3),
        (uint)row.Number(4),
        new SpoolEnvelope(
            row.Text(5), row.Text(6), SpoolText.BodyKind(row.Text(7)), row.Number(8) != 0, TextOrNull(row, 9))
        {
            Wishes = SpoolText.ReadDsnOptions(
                TextOrNull(row, 18), TextOrNull(row, 19), TextOrNull(row, 20), TextOrNull(row, 21)),
            Origin = origin,
            AliasTarget = TextOrNull(row, 25),
            Others = SpoolText.Others(TextOrNull(row, 26)),
        },
        DateTimeOffset.FromUnixTimeMilliseconds(row.Number(10)),
        (int)row.Number(11),
        row.Number(12) == SpoolText.Never ? null : DateTimeOffset.FromUnixTimeMilliseconds(row.Number(12)),
        TextOrNull(row, 13),
        (MessageTraits)row.Number(14))
    {
        Remote = row.IsNull(15) ? null
            : RemoteCopy.Stored(
                new QueueKey(row.Text(15), new TenantId(row.Number(16))), (SpoolMarks)row.Number(17),
                TextOrNull(row, 22), origin, OriginText.ReadRoute(TextOrNull(row, 24))),
    };

    private static string? TextOrNull(ISqlRow row, int column) => row.IsNull(column) ? null : row.Text(column);
}
