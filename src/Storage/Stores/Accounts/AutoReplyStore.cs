using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Accounts;

internal sealed class AutoReplyStore(ISqlEngine engine) : IAutoReplyStore
{
    /// <summary>
    /// The number of answered senders remembered per mailbox. Beyond it the oldest are forgotten and may get another
    /// reply.
    /// </summary>
    private const int SendersMax = 1000;

    private const string Set =
        "INSERT INTO auto_reply (mailbox, subject, text, starts, ends, paused_ends, time_zone, set_by, html, as_given) "
        + "SELECT id, $2, $3, $4, $5, $6, $7, $8, $9, $10 FROM mailbox "
        + "WHERE id = $1 ON CONFLICT (mailbox) DO UPDATE SET subject = excluded.subject, text = excluded.text, "
        + "starts = excluded.starts, ends = excluded.ends, paused_ends = excluded.paused_ends, "
        + "time_zone = excluded.time_zone, set_by = excluded.set_by, html = excluded.html, "
        + "as_given = excluded.as_given";

    // Runs before the sender is recorded, so that two nodes lock the rows of a mailbox in the same order.
    private const string Forget =
        "DELETE FROM auto_replied WHERE mailbox = $1 AND (at < $2 OR at < coalesce((SELECT r.at FROM auto_replied r "
        + "WHERE r.mailbox = $1 ORDER BY r.at DESC LIMIT 1 OFFSET $3), $2))";

    private const string Take =
        "INSERT INTO auto_replied (mailbox, sender, at) SELECT id, $2, $3 FROM mailbox WHERE id = $1 "
        + "ON CONFLICT (mailbox, sender) DO NOTHING";

    private static readonly long s_always = DateTimeOffset.MinValue.ToUnixTimeMilliseconds();

    public async ValueTask<AutoReply?> FindAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        await FindSavedAsync(mailbox, cancellationToken).ConfigureAwait(false) is { IsOff: false } reply ? reply : null;

    public ValueTask<AutoReply?> FindSavedAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT subject, text, starts, ends, paused_ends, time_zone, set_by, html, as_given "
                + "FROM auto_reply WHERE mailbox = $1",
                Read, mailbox.Value),
            cancellationToken);

    public ValueTask<ImmutableArray<MailboxId>> ListMailboxesAsync(
        DateTimeOffset now, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                "SELECT mailbox FROM auto_reply WHERE ends > $1 ORDER BY mailbox LIMIT $2",
                static row => new MailboxId(row.Number(0)), now.ToUnixTimeMilliseconds(), (long)limit),
            cancellationToken);

    public Task<bool> SetAsync(MailboxId mailbox, AutoReply? reply, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfLogin(mailbox.Value),
            async session =>
            {
                _ = await session.RunAsync("DELETE FROM auto_replied WHERE mailbox = $1", mailbox.Value)
                    .ConfigureAwait(false);
                if (reply is not null)
                {
                    return await session.RunAsync(
                        Set, mailbox.Value, SpoolText.Storable(reply.Subject), SpoolText.Storable(reply.Text),
                        reply.From?.ToUnixTimeMilliseconds() ?? s_always,
                        reply.IsOff ? 0 : SpoolText.Due(reply.Until), reply.IsOff ? SpoolText.Due(reply.Until) : null,
                        reply.TimeZone, reply.SetBy, reply.Html, reply.AsGiven).ConfigureAwait(false) == 1;
                }

                _ = await session.RunAsync("DELETE FROM auto_reply WHERE mailbox = $1", mailbox.Value)
                    .ConfigureAwait(false);
                return !(await session.ListAsync(
                    "SELECT id FROM mailbox WHERE id = $1", static row => row.Number(0), mailbox.Value)
                    .ConfigureAwait(false)).IsEmpty;
            },
            exists => exists ? ChangeNotice.Of(new AccountId(mailbox.Value), Topics.None) : default, cancellationToken);

    public Task<bool> TryTakeTurnAsync(
        MailboxId mailbox, string sender, DateTimeOffset since, DateTimeOffset now,
        CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                _ = await session.RunAsync(
                    Forget, mailbox.Value, since.ToUnixTimeMilliseconds(), SendersMax - 2L).ConfigureAwait(false);
                return await session.RunAsync(Take, mailbox.Value, sender, now.ToUnixTimeMilliseconds())
                    .ConfigureAwait(false) == 1;
            },
            cancellationToken);

    private static AutoReply Read(ISqlRow row)
    {
        // A node of version 0.6.0 sets a new end without clearing the paused one.
        var isOff = row.Number(3) == 0 && !row.IsNull(4);
        return new(
            row.Text(0), row.Text(1), Time(row.Number(2), s_always), Time(row.Number(isOff ? 4 : 3), SpoolText.Never))
        {
            IsOff = isOff,
            TimeZone = row.IsNull(5) ? null : row.Text(5),
            SetBy = row.Number(6),
            Html = row.TextOrNull(7),
            AsGiven = row.TextOrNull(8),
        };
    }

    private static DateTimeOffset? Time(long milliseconds, long unlimited) =>
        milliseconds == unlimited ? null : DateTimeOffset.FromUnixTimeMilliseconds(milliseconds);
}
