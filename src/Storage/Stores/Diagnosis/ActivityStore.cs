using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Diagnosis;

internal sealed class ActivityStore(ISqlEngine engine) : IActivityStore
{
    public const int LoginsPerUserMax = 20;

    /// <summary>A week of 30 nodes. Beyond it, the oldest hours are left out.</summary>
    private const long RowsMax = 5040;

    /// <summary>
    /// Joins the protocol and <see cref="RecentLogin.Person"/> in the column "protocol". The person must be part of the
    /// key, and released versions name the key's columns when they write.
    /// </summary>
    private const string By = " by ";

    private const string Columns = "hour, run, written, queue_peak, queue_last, events, reasons, connections, refusals";

    private const string Write =
        $"INSERT INTO activity ({Columns}) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9) ON CONFLICT (hour, run) "
        + "DO UPDATE SET written = excluded.written, queue_peak = excluded.queue_peak, "
        + "queue_last = excluded.queue_last, events = excluded.events, reasons = excluded.reasons, "
        + "connections = excluded.connections, refusals = excluded.refusals";

    private const string RemoveSurplusLogins =
        "DELETE FROM recent_login WHERE account = ANY ($1) AND (protocol, source) NOT IN (SELECT r.protocol, r.source "
        + "FROM recent_login r WHERE r.account = recent_login.account ORDER BY r.at DESC LIMIT $2)";

    private const string SetLastLogins =
        "INSERT INTO last_login (account, at) SELECT r.account, max(r.at) FROM recent_login r "
        + "JOIN account a ON a.id = r.account WHERE r.account = ANY ($1) "
        + $"AND r.protocol NOT LIKE '%{By}%' GROUP BY r.account ORDER BY r.account "
        + "ON CONFLICT (account) DO UPDATE SET at = excluded.at WHERE excluded.at > last_login.at";

    /// <summary>Deletes more rows than one write adds, so that expired rows cannot pile up.</summary>
    private const string RemoveExpiredLogins =
        "DELETE FROM recent_login WHERE at <= (SELECT max(at) FROM "
        + "(SELECT at FROM recent_login WHERE at < $1 ORDER BY at LIMIT 2000) expired)";

    public Task WriteAsync(ActivityHour hour, DateTimeOffset oldest, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                _ = await session.RunAsync("DELETE FROM activity WHERE hour < $1", oldest.ToUnixTimeMilliseconds())
                    .ConfigureAwait(false);
                return await session.RunAsync(
                    Write, hour.Hour.ToUnixTimeMilliseconds(), hour.Run, hour.Written.ToUnixTimeMilliseconds(),
                    hour.QueuePeak, hour.QueueLast, Lines(hour.Events), Lines(hour.Reasons), Lines(hour.Connections),
                    Lines(hour.Refusals)).ConfigureAwait(false);
            },
            cancellationToken);

    public ValueTask<ImmutableArray<ActivityHour>> ListAsync(
        DateTimeOffset since, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                $"SELECT {Columns} FROM activity WHERE hour >= $1 ORDER BY hour DESC LIMIT $2",
                static row => new ActivityHour(
                    row.Time(0), row.Number(1), row.Time(2), row.Number(3), row.Number(4), Counts(row.Text(5)),
                    Counts(row.Text(6)), Counts(row.Text(7)), Counts(row.Text(8))),
                since.ToUnixTimeMilliseconds(), RowsMax),
            cancellationToken);

    public Task AddLoginsAsync(
        IReadOnlyList<RecentLogin> logins, DateTimeOffset oldest, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                long[] accounts = [.. logins.Select(static login => login.Account.Value)];
                await session.InsertAsync(
                    "recent_login",
                    [
                        new("account", accounts),
                        new("protocol", logins.Select(ProtocolOf).ToArray()),
                        new("source", logins.Select(static login => login.Source).ToArray()),
                        new("at", logins.Select(static login => login.Time.ToUnixTimeMilliseconds()).ToArray()),
                    ],
                    "ON CONFLICT (account, protocol, source) DO UPDATE SET at = excluded.at "
                    + "WHERE excluded.at > recent_login.at").ConfigureAwait(false);
                _ = await session.RunAsync(SetLastLogins, accounts).ConfigureAwait(false);
                _ = await session.RunAsync(RemoveSurplusLogins, accounts, (long)LoginsPerUserMax).ConfigureAwait(false);
                return await session.RunAsync(RemoveExpiredLogins, oldest.ToUnixTimeMilliseconds())
                    .ConfigureAwait(false);
            },
            cancellationToken);

    public ValueTask<ImmutableArray<RecentLogin>> ListLoginsAsync(
        AccountId account, DateTimeOffset since, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                "SELECT protocol, source, at FROM recent_login WHERE account = $1 AND at >= $2 ORDER BY at DESC",
                row => row.Text(0).Split(By, 2) is [var protocol, var person]
                    ? new RecentLogin(account, protocol, row.Text(1), row.Time(2)) { Person = person }
                    : new RecentLogin(account, row.Text(0), row.Text(1), row.Time(2)),
                account.Value, since.ToUnixTimeMilliseconds()),
            cancellationToken);

    private static string ProtocolOf(RecentLogin login) =>
        login.Person is null ? login.Protocol : login.Protocol + By + login.Person;

    private static string Lines(ImmutableArray<NamedCount> counts) => string.Join(
        '\n', counts.Select(static one => string.Create(CultureInfo.InvariantCulture, $"{one.Name}\t{one.Count}")));

    private static ImmutableArray<NamedCount> Counts(string lines) =>
    [
        .. lines.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line =>
        {
            var tab = line.LastIndexOf('\t');
            return new NamedCount(line[..tab], long.Parse(line.AsSpan(tab + 1), CultureInfo.InvariantCulture));
        }),
    ];
}
