using System.Globalization;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>
/// The sender, user, forwarding alias and origin of queued outbound mail. Mail of an address that does not exist would
/// be deferred until it expires. The further users of a shared forward are stored by id, so they need no change.
/// </summary>
internal static class QueueReferences
{
    public static readonly AddressUse Outbound = new(FindAsync, FollowAsync);

    /// <summary>Many updates share a round trip, and with it one command timeout.</summary>
    private const int RowsPerUpdate = 50;

    private static readonly string s_list =
        "SELECT id, tenant, sender, authenticated_user, forwarded_by, origin, route, CAST(smtputf8 AS integer) "
        + $"FROM spool WHERE NOT local AND tenant = $1 AND ({AddressScan.MayMatch("sender")} "
        + $"OR {AddressScan.MayMatch("authenticated_user")} OR {AddressScan.MayMatch("forwarded_by")}) ORDER BY id";

    /// <summary>Returns the affected entries with their new values.</summary>
    private static async ValueTask<List<(long Id, Entry After)>> ListAsync(AddressScan scan)
    {
        var rows = await scan.Session.ListAsync(
            s_list,
            static row => (Id: row.Number(0), IsUtf8: row.Number(7) != 0, Entry: new Entry(
                row.Number(1), row.Text(2), Text(row, 3), Text(row, 4), Text(row, 5), Text(row, 6))),
            scan.Tenant, scan.Pattern).ConfigureAwait(false);
        HashSet<long> users = !scan.Change.IsMove || rows.IsEmpty ? [] :
        [
            .. await scan.Session.NumbersAsync(
                "SELECT id FROM account WHERE domain IN ($1, $2)", scan.Domain, -scan.Domain).ConfigureAwait(false),
        ];
        return
        [
            .. from row in rows
               let after = scan.Change.IsMove ? Moved(scan, row.Entry, users) : Renamed(scan, row.Entry, row.IsUtf8)
               where scan.Change.Kind == ChangeKind.Remove
                   ? scan.Affects(row.Entry.User) || scan.Affects(row.Entry.ForwardedBy) : after != row.Entry
               select (row.Id, after),
        ];

        static string? Text(ISqlRow row, int column) => row.IsNull(column) ? null : row.Text(column);
    }

    /// <summary>Without an alias the envelope sender changes too, because bounces cannot reach the old one.</summary>
    private static Entry Renamed(AddressScan scan, Entry entry, bool isUtf8)
    {
        var sender = !scan.Change.KeepsAlias && scan.Map(entry.Sender) is { } renamed
            ? renamed[..(renamed.LastIndexOf('@') + 1)] + DomainName.ToAscii(scan.Change.NewName) : entry.Sender;
        return entry with
        {
            // Without SMTPUTF8, an envelope has only ASCII (RFC 6531 §3.4).
            Sender = isUtf8 || System.Text.Ascii.IsValid(sender) ? sender : entry.Sender,
            User = scan.Map(entry.User ?? "") ?? entry.User,
            ForwardedBy = scan.Map(entry.ForwardedBy ?? "") ?? entry.ForwardedBy,
        };
    }

    /// <summary>A forwarded copy goes with the address that forwarded it, and other mail with its sender.</summary>
    private static Entry Moved(AddressScan scan, Entry entry, HashSet<long> users)
    {
        var (origin, route) = (OriginText.ReadOrigin(entry.Origin), OriginText.ReadRoute(entry.Route));
        var moves = entry.ForwardedBy is not null ? scan.Affects(entry.ForwardedBy)
            : scan.Affects(entry.User) || scan.Affects(entry.Sender) || users.Contains(origin?.User.Value ?? 0);
        return entry with
        {
            Tenant = moves ? scan.Change.NewTenant.Value : entry.Tenant,
            Origin = origin is null ? entry.Origin : Follow(entry.Origin!, origin.Tenant, origin.User),
            Route = route is { } known ? Follow(entry.Route!, known.Tenant, known.User) : entry.Route,
        };

        string Follow(string text, TenantId tenant, AccountId user) =>
            tenant.Value == scan.Tenant && (user == default ? moves : users.Contains(user.Value))
                ? OriginText.WithTenant(text, scan.Change.NewTenant) : text;
    }

    private static async ValueTask FindAsync(AddressScan scan, ReferenceReport report)
    {
        var count = report.SkipsQueue ? 0 : (await ListAsync(scan).ConfigureAwait(false)).Count;
        if (scan.Change.Kind != ChangeKind.Remove)
        {
            report.Queued += count;
        }
        else if (count > 0)
        {
            report.Add(
                new("queue", "Queued outbound messages", "They are not sent while their address does not exist."),
                [count.ToString(CultureInfo.InvariantCulture)]);
        }
    }

    private static async ValueTask FollowAsync(AddressScan scan)
    {
        var rows = await ListAsync(scan).ConfigureAwait(false);
        _ = await scan.Session.RunEachAsync(
            "UPDATE spool SET tenant = $2, sender = $3, authenticated_user = $4, forwarded_by = $5, origin = $6, "
            + "route = $7 WHERE id = ANY ($1)",
            from same in rows.GroupBy(static row => row.After, static row => row.Id)
            from ids in same.Chunk(RowsPerUpdate)
            let to = same.Key
            select new object?[] { ids, to.Tenant, to.Sender, to.User, to.ForwardedBy, to.Origin, to.Route })
            .ConfigureAwait(false);
    }

    private sealed record Entry(
        long Tenant, string Sender, string? User, string? ForwardedBy, string? Origin, string? Route);
}
