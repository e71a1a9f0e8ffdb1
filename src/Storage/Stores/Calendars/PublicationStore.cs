using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Shared;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Calendars;

internal sealed record Publication(long Collection, bool IsBusyOnly, string Secret);

/// <summary>The calendar that a secret URL leads to.</summary>
/// <param name="Owner">The address of its user.</param>
internal sealed record PublishedCalendar(MailboxId Mailbox, long Collection, bool IsBusyOnly, string Owner);

/// <summary>Stores the secrets of published calendars.</summary>
internal sealed class PublicationStore(ISqlEngine engine, SecretProtector secrets, TimeProvider time)
{
    /// <summary>The number of hexadecimal digits in a secret: 160 random bits.</summary>
    public const int SecretLength = 40;

    private const string Insert =
        "INSERT INTO published_calendar (mailbox, collection, is_busy_only, digest, secret, created) "
        + "SELECT id, $2, $3, $4, $5, $6 FROM mailbox WHERE id = $1 "
        + "ON CONFLICT (mailbox, collection, is_busy_only) DO NOTHING";

    private const string Find = $"""
        SELECT p.mailbox, p.collection, p.is_busy_only, a.local_part || '@' || d.name FROM published_calendar p
        JOIN account a ON a.id = p.mailbox JOIN domain d ON d.id = a.domain JOIN tenant t ON t.id = a.tenant
        WHERE p.digest = $1 AND {AccountStateSql.IsActive}
        """;

    public ValueTask<ImmutableArray<Publication>> ListAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                "SELECT collection, is_busy_only, secret FROM published_calendar WHERE mailbox = $1",
                row => new Publication(
                    row.Number(0), row.Number(1) != 0, secrets.UnprotectText(SecretColumns.CalendarUrl, row.Octets(2))),
                mailbox.Value),
            cancellationToken);

    /// <summary>Creates a secret, unless the calendar has one for this view.</summary>
    public Task AddAsync(Collection calendar, bool isBusyOnly, CancellationToken cancellationToken)
    {
        var secret = RandomNumberGenerator.GetHexString(SecretLength, lowercase: true);
        var stored = secrets.ProtectText(SecretColumns.CalendarUrl, secret);
        return engine.WriteAsync(
            session => session.RunAsync(
                Insert, calendar.Mailbox.Value, calendar.Id, isBusyOnly ? 1L : 0L, Digest(secret), stored,
                time.GetUtcNow().ToUnixTimeMilliseconds()),
            cancellationToken);
    }

    /// <returns>False if the view was not published.</returns>
    public async Task<bool> RemoveAsync(Collection calendar, bool isBusyOnly, CancellationToken cancellationToken) =>
        await engine.WriteAsync(
            session => session.RunAsync(
                "DELETE FROM published_calendar WHERE mailbox = $1 AND collection = $2 AND is_busy_only = $3",
                calendar.Mailbox.Value, calendar.Id, isBusyOnly ? 1L : 0L),
            cancellationToken).ConfigureAwait(false) > 0;

    /// <summary>Returns null for an unknown secret, and for a user who is not active.</summary>
    public ValueTask<PublishedCalendar?> FindAsync(string secret, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                Find,
                static row => new PublishedCalendar(new(row.Number(0)), row.Number(1), row.Number(2) != 0, row.Text(3)),
                Digest(secret)),
            cancellationToken);

    private static byte[] Digest(string secret) => SHA256.HashData(Encoding.UTF8.GetBytes(secret));
}
