using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Domains.Certificates;

/// <summary>Keeps one row in "certificate" for each hosted domain and each name of the host.</summary>
internal sealed class CertificateSubjects(ISqlEngine engine)
{
    private const int BatchRows = 250;

    private const string Changed = "SELECT id FROM changed_domain ORDER BY id LIMIT $1";

    private const string Present = "SELECT id FROM domain WHERE id = ANY ($1)";

    private const string Missing =
        "SELECT id, folded FROM domain d WHERE id = ANY ($1) AND NOT EXISTS "
        + "(SELECT 1 FROM certificate c WHERE c.domain = d.id AND c.folded = d.folded)";

    // The domain was renamed, or was removed by a node of an older version.
    private const string Stale =
        "SELECT domain, subject FROM certificate c WHERE domain = ANY ($1) AND domain > 0 AND NOT EXISTS "
        + "(SELECT 1 FROM domain d WHERE d.id = c.domain AND d.folded = c.folded)";

    private const string AddHost =
        "INSERT INTO certificate (domain, subject, folded, queue, due, seen) VALUES (0, $1, $1, $2, $3, $3) "
        + "ON CONFLICT (domain, subject) DO UPDATE SET seen = excluded.seen";

    // Unreadable secrets were discarded.
    private const string ForgetKeyless =
        "UPDATE certificate SET version = 0, names = '', not_after = 0, due = $1 WHERE version > 0 AND NOT EXISTS "
        + "(SELECT 1 FROM certificate_key k WHERE k.domain = certificate.domain AND k.subject = certificate.subject "
        + "AND k.private_key IS NOT NULL) AND domain = ANY ($2)";

    private static readonly string[] Tables = ["certificate", "certificate_key"];

    /// <summary>Updates the rows of one batch of the domains that triggers have noted as changed.</summary>
    /// <returns>False if no domain had changed. Nothing is written then.</returns>
    public async Task<bool> FollowDomainsAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        if (await engine.ReadAsync(static session => session.NumberAsync(Changed, 1L), cancellationToken)
            .ConfigureAwait(false) is null)
        {
            return false;
        }

        return await engine.ChangeAsync(
            DirectoryScope.Host, session => FollowAsync(session, now), static _ => default, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Records that this node uses these names, and deletes what no node needs any more.</summary>
    /// <param name="unusedBefore">A name of the host is deleted if no node has reported it since then.</param>
    public Task KeepHostsAsync(
        IReadOnlyList<string> names, DateTimeOffset now, DateTimeOffset unusedBefore,
        CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Host,
            async session =>
            {
                var at = now.ToUnixTimeMilliseconds();
                foreach (var name in names)
                {
                    _ = await session.RunAsync(AddHost, name, (long)CertificateQueue.Urgent, at).ConfigureAwait(false);
                }

                var unused = await session.ListAsync(
                    "SELECT subject FROM certificate WHERE domain = 0 AND seen < $1", static row => row.Text(0),
                    unusedBefore.ToUnixTimeMilliseconds()).ConfigureAwait(false);
                foreach (var name in unused)
                {
                    await DeleteAsync(session, new(0, name)).ConfigureAwait(false);
                }

                _ = await session.RunAsync("DELETE FROM acme_challenge WHERE expires <= $1", at).ConfigureAwait(false);
                return unused.FirstOrDefault();
            },
            static name => name is null ? default : ChangeNotice.OfDomain(name, Topics.Private), cancellationToken);

    /// <summary>Returns the names of the host that any node uses.</summary>
    public ValueTask<ImmutableArray<string>> ListHostsAsync(CancellationToken cancellationToken) => engine.ReadAsync(
        static session => session.ListAsync(
            "SELECT subject FROM certificate WHERE domain = 0", static row => row.Text(0)),
        cancellationToken);

    /// <summary>Skips the domains that are being renamed or removed. Their notices start the job again.</summary>
    private static async ValueTask<bool> FollowAsync(ISqlSession session, DateTimeOffset now)
    {
        long[] ids = [.. await session.NumbersAsync(Changed, (long)BatchRows).ConfigureAwait(false)];
        var present = await session.NumbersAsync(Present, ids).ConfigureAwait(false);
        var held = await session.NumbersAsync(Present + " FOR KEY SHARE SKIP LOCKED", ids).ConfigureAwait(false);
        ids = [.. ids.Except(present.Except(held))];
        var keyless = await session.RunAsync(ForgetKeyless, now.ToUnixTimeMilliseconds(), ids).ConfigureAwait(false);
        var dropped = await DropStaleAsync(session, ids).ConfigureAwait(false);
        var missing = await session.ListAsync(Missing, static row => (row.Number(0), row.Text(1)), ids)
            .ConfigureAwait(false);
        if (!missing.IsEmpty)
        {
            await InsertAsync(session, missing, now).ConfigureAwait(false);
        }

        _ = await session.RunAsync("DELETE FROM changed_domain WHERE id = ANY ($1)", ids).ConfigureAwait(false);
        DirectorySession.Announce(session, keyless > 0 || dropped ? ChangeNotice.OfHost(Topics.Jobs) : default);
        return ids.Length > 0;
    }

    /// <returns>False if no row was stale.</returns>
    private static async ValueTask<bool> DropStaleAsync(ISqlSession session, long[] domains)
    {
        var stale = await session.ListAsync(Stale, static row => new CertificateId(row.Number(0), row.Text(1)), domains)
            .ConfigureAwait(false);
        foreach (var id in stale)
        {
            // After a rename, the old name may stay as another domain. Its clients still need the certificate.
            var heir = await session.ListAsync(
                "SELECT id, folded FROM domain d WHERE folded IN ($1, $2) AND NOT EXISTS "
                + "(SELECT 1 FROM certificate c WHERE c.domain = d.id AND c.subject = $1)",
                static row => (Id: row.Number(0), Folded: row.Text(1)), id.Subject, DomainName.ToUnicode(id.Subject))
                .ConfigureAwait(false);
            if (heir is [var (domain, folded), ..])
            {
                _ = await session.RunAsync(
                    "UPDATE certificate SET domain = $3, folded = $4, claim = 0 WHERE domain = $1 AND subject = $2",
                    id.Domain, id.Subject, domain, folded).ConfigureAwait(false);
                _ = await session.RunAsync(
                    "DELETE FROM certificate_key WHERE domain = $1 AND subject = $2", domain, id.Subject)
                    .ConfigureAwait(false);
                _ = await session.RunAsync(
                    "UPDATE certificate_key SET domain = $3 WHERE domain = $1 AND subject = $2", id.Domain, id.Subject,
                    domain).ConfigureAwait(false);
            }
            else
            {
                await DeleteAsync(session, id).ConfigureAwait(false);
            }
        }

        return !stale.IsEmpty;
    }

    private static async ValueTask DeleteAsync(ISqlSession session, CertificateId id)
    {
        foreach (var table in Tables)
        {
            _ = await session.RunAsync($"DELETE FROM {table} WHERE domain = $1 AND subject = $2", id.Domain, id.Subject)
                .ConfigureAwait(false);
        }
    }

    private static ValueTask InsertAsync(
        ISqlSession session, ImmutableArray<(long Id, string Folded)> domains, DateTimeOffset now) =>
        session.InsertAsync(
            "certificate",
            [
                new("domain", domains.Select(static one => one.Id).ToArray()),
                new("subject", domains.Select(static one => DomainName.ToAscii(one.Folded)).ToArray()),
                new("folded", domains.Select(static one => one.Folded).ToArray()),
                new("queue", Enumerable.Repeat((long)CertificateQueue.First, domains.Length).ToArray()),
                new("due", Enumerable.Repeat(now.ToUnixTimeMilliseconds(), domains.Length).ToArray()),
            ],
            "ON CONFLICT DO NOTHING");
}
