using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Migration;

/// <summary>A user's import of old mail, without its password.</summary>
/// <param name="Due">The time of the next turn, or null after the end.</param>
/// <param name="Turn">Names the only run that may write the row.</param>
internal sealed record OldMailRow(
    MailboxId Mailbox, TenantId Tenant, string Address, string Server, string Login, long State, long? Problem,
    DateTimeOffset Started, DateTimeOffset Ends, DateTimeOffset? Due, long Turn, string Progress)
{
    /// <summary>The kind of message that the user has yet to get, or 0.</summary>
    public long Notice { get; init; }
}

/// <summary>Stores the imports that users start themselves. Whatever ends an import deletes its password.</summary>
internal sealed class OldMailStore(ISqlEngine engine)
{
    private const string Start = """
        INSERT INTO old_mail_import (mailbox, server, login, secret, state, started, ends, due, turn, progress)
        SELECT id, $2, $3, $4, $5, $6, $7, $6, 0, $8 FROM account WHERE id = $1 AND removed IS NULL
        ON CONFLICT (mailbox) DO UPDATE SET server = $2, login = $3, secret = $4, state = $5, problem = NULL,
            started = $6, ends = $7, due = $6, turn = old_mail_import.turn + 1, progress = $8, notice = 0
        WHERE old_mail_import.due IS NULL
        """;

    /// <summary>The stored number of the state of an import that somebody has stopped.</summary>
    public const int StoppedState = 5;

    /// <summary>Stops the imports of the mailboxes in $1 without a clock, at the time of their turn.</summary>
    public static readonly string StopAll = $"""
        UPDATE old_mail_import SET secret = NULL, ends = due, due = NULL, turn = turn + 1, state = {StoppedState},
            problem = NULL, notice = 0
        WHERE mailbox = ANY ($1) AND due IS NOT NULL
        """;

    private const string End = """
        UPDATE old_mail_import SET secret = NULL, due = NULL, turn = turn + 1, state = $2, problem = $3, ends = $4,
            notice = $5
        WHERE mailbox = ANY ($1) AND due IS NOT NULL
        """;

    private const string Save = """
        UPDATE old_mail_import SET state = $3, problem = $4, ends = $5, due = $6, progress = $7,
            secret = CASE WHEN $8 = 1 THEN secret END, notice = CASE WHEN $9 = 0 THEN notice ELSE $9 END
        WHERE mailbox = $1 AND turn = $2
        """;

    private const string Claim = """
        UPDATE old_mail_import SET turn = turn + 1 WHERE mailbox = $1 AND turn = $2 AND due IS NOT NULL RETURNING secret
        """;

    private const string ListClosed = $"""
        SELECT m.mailbox FROM old_mail_import m WHERE m.due IS NOT NULL AND NOT EXISTS (
            SELECT 1 FROM account a JOIN tenant t ON t.id = a.tenant
            WHERE a.id = m.mailbox AND {AccountStateSql.IsActive} AND ({SwitchSql.OfAccount} & {SwitchBits.Import}) = 0)
        LIMIT 1000
        """;

    /// <summary>The tenants take turns, because a whole list can be due before the imports of the others.</summary>
    private const string DueOfEachTenant = """
        WHERE m.mailbox IN (SELECT mailbox FROM (
            SELECT i.mailbox, row_number() OVER (PARTITION BY o.tenant ORDER BY i.due, i.mailbox) AS place
            FROM old_mail_import i JOIN account o ON o.id = i.mailbox WHERE i.due <= $1) ranked WHERE place <= $2)
        ORDER BY CASE WHEN a.tenant > $4 THEN 0 ELSE 1 END, a.tenant, m.due, m.mailbox LIMIT $3
        """;

    private static readonly SqlQuery<OldMailRow> Rows = SqlQuery.Select<OldMailRow>(
        "FROM old_mail_import m JOIN account a ON a.id = m.mailbox JOIN domain d ON d.id = a.domain",
        static fields =>
        {
            var mailbox = fields.Number("m.mailbox");
            var tenant = fields.Number("a.tenant");
            var address = fields.Text("a.local_part || '@' || d.name");
            var server = fields.Text("m.server");
            var login = fields.Text("m.login");
            var state = fields.Number("m.state");
            var problem = fields.NumberOrNull("m.problem");
            var started = fields.Time("m.started");
            var ends = fields.Time("m.ends");
            var due = fields.TimeOrNull("m.due");
            var turn = fields.Number("m.turn");
            var progress = fields.Text("m.progress");
            var notice = fields.Number("m.notice");
            return row => new(
                new(mailbox(row)), new(tenant(row)), address(row), server(row), login(row), state(row), problem(row),
                started(row), ends(row), due(row), turn(row), progress(row)) { Notice = notice(row) };
        });

    public async Task<OldMailRow?> FindAsync(MailboxId mailbox, CancellationToken cancel) =>
        (await ListAsync("WHERE m.mailbox = $1", [mailbox.Value], cancel).ConfigureAwait(false)).FirstOrDefault();

    public ValueTask<ImmutableArray<OldMailRow>> ListAsync(
        TenantId tenant, long after, int limit, CancellationToken cancel) => ListAsync(
        "WHERE a.tenant = $1 AND m.mailbox > $2 ORDER BY m.mailbox LIMIT $3", [tenant.Value, after, limit], cancel);

    /// <param name="last">The list begins with the tenant after this one.</param>
    public ValueTask<ImmutableArray<OldMailRow>> ListDueAsync(
        DateTimeOffset now, TenantId last, int perTenant, int limit, CancellationToken cancel) =>
        ListAsync(DueOfEachTenant, [now.ToUnixTimeMilliseconds(), perTenant, limit, last.Value], cancel);

    public ValueTask<ImmutableArray<OldMailRow>> ListWithNoticeAsync(CancellationToken cancel) =>
        ListAsync("WHERE m.notice <> 0 LIMIT 100", [], cancel);

    /// <summary>A later notice of the same import stays.</summary>
    public Task ClearNoticeAsync(OldMailRow row, CancellationToken cancel) => engine.WriteAsync(
        session => session.RunAsync(
            "UPDATE old_mail_import SET notice = 0 WHERE mailbox = $1 AND notice = $2", row.Mailbox.Value, row.Notice),
        cancel);

    /// <summary>Returns the earliest time of a turn, or null if no import is active.</summary>
    public async Task<DateTimeOffset?> FindNextDueAsync(CancellationToken cancel)
    {
        var due = await engine.ReadAsync(
            static session => session.NumberAsync("SELECT min(due) FROM old_mail_import WHERE due IS NOT NULL"), cancel)
            .ConfigureAwait(false);
        return due is { } time ? DateTimeOffset.FromUnixTimeMilliseconds(time) : null;
    }

    /// <summary>Returns the present turn of each of these imports that still exists.</summary>
    public ValueTask<ImmutableArray<(long Mailbox, long Turn)>> ListTurnsAsync(
        long[] mailboxes, CancellationToken cancel) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT mailbox, turn FROM old_mail_import WHERE mailbox = ANY ($1)",
            static row => (row.Number(0), row.Number(1)), mailboxes),
        cancel);

    /// <summary>Lists the active imports of users who are not active, or whose switch is off.</summary>
    public ValueTask<ImmutableArray<long>> ListClosedAsync(CancellationToken cancel) =>
        engine.ReadAsync(static session => session.NumbersAsync(ListClosed), cancel);

    /// <summary>Lists the active imports that should have ended before the time.</summary>
    public ValueTask<ImmutableArray<long>> ListOverdueAsync(DateTimeOffset before, CancellationToken cancel) =>
        engine.ReadAsync(
            session => session.NumbersAsync(
                "SELECT mailbox FROM old_mail_import WHERE due IS NOT NULL AND ends < $1 LIMIT 1000",
                before.ToUnixTimeMilliseconds()),
            cancel);

    /// <summary>Replaces an import that has ended. Returns false if one is active.</summary>
    public async Task<bool> StartAsync(AccountRecord user, OldMailRow row, string password, CancellationToken cancel)
    {
        var secret = engine.Secrets.ProtectText(SecretColumns.OldMailPassword, password);
        var change = await engine.ChangeAsync(
            DirectoryScope.Of(user), ChangeNotice.Of(user.Tenant, Topics.Jobs),
            session => session.ChangeRowAsync(
                Start, user.Id.Value, row.Server, row.Login, secret, row.State, row.Started.ToUnixTimeMilliseconds(),
                row.Ends.ToUnixTimeMilliseconds(), row.Progress),
            cancel).ConfigureAwait(false);
        return change == DirectoryChange.Done;
    }

    /// <summary>Ends those of the imports that are active, and returns their number.</summary>
    public Task<int> EndAsync(
        long[] mailboxes, long state, long? problem, long notice, DateTimeOffset now, CancellationToken cancel) =>
        engine.WriteAsync(
            session => session.RunAsync(End, mailboxes, state, problem, now.ToUnixTimeMilliseconds(), notice), cancel);

    /// <summary>Begins the turn after that of the row, and returns the password. Null if the row has changed.</summary>
    public async Task<string?> ClaimAsync(OldMailRow row, CancellationToken cancel)
    {
        var secret = await engine.WriteAsync(
            session => session.FindAsync(Claim, static found => found.Octets(0), row.Mailbox.Value, row.Turn), cancel)
            .ConfigureAwait(false);
        return secret is null ? null : engine.Secrets.UnprotectText(SecretColumns.OldMailPassword, secret);
    }

    /// <summary>Returns false if the import was stopped, or a later turn has begun.</summary>
    public async Task<bool> SaveAsync(OldMailRow row, CancellationToken cancel) => await engine.WriteAsync(
        session => session.RunAsync(
            Save, row.Mailbox.Value, row.Turn, row.State, row.Problem, row.Ends.ToUnixTimeMilliseconds(),
            row.Due?.ToUnixTimeMilliseconds(), row.Progress, row.Due is null ? 0 : 1, row.Notice),
        cancel).ConfigureAwait(false) > 0;

    private ValueTask<ImmutableArray<OldMailRow>> ListAsync(
        string condition, object?[] values, CancellationToken cancel) =>
        engine.ReadAsync(session => session.ListAsync(Rows.Append(condition), values), cancel);
}
