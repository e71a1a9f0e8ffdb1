using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Migration;

/// <summary>Stores each user's <see cref="MoveState"/>. Logins and routing read it with the cached account.</summary>
internal sealed class MoveStore(ISqlEngine engine)
{
    private const string Set = "INSERT INTO user_move (mailbox, state) SELECT id, $2 FROM account WHERE id = ANY ($1) "
        + "ON CONFLICT (mailbox) DO UPDATE SET state = excluded.state";

    public Task SetAsync(IReadOnlyList<AccountRecord> users, MoveState state, CancellationToken cancellationToken)
    {
        long[] ids = [.. users.Select(static user => user.Id.Value)];
        return engine.ChangeAsync(
            DirectoryScope.Of(users),
            session => state == MoveState.None
                ? session.RunAsync("DELETE FROM user_move WHERE mailbox = ANY ($1)", ids)
                : session.RunAsync(Set, ids, (long)state),
            _ => ChangeNotice.OfEach(users, static user => ChangeNotice.Of(user, Topics.Directory | Topics.Limits)),
            cancellationToken);
    }

    /// <summary>Returns the ids of those users who have logged in on this server.</summary>
    public ValueTask<ImmutableArray<long>> FilterActiveAsync(long[] users, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.NumbersAsync("SELECT account FROM last_login WHERE account = ANY ($1)", users),
            cancellationToken);

    /// <summary>Counts the copies in the spool that will still be delivered to the mailbox.</summary>
    public async ValueTask<long> CountQueuedAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumberAsync(
                "SELECT count(*) FROM spool WHERE local = TRUE AND shard = $1 AND mailbox = $2 "
                + "AND next_attempt < 253402300799999", (long)mailbox.Shard, mailbox.Value),
            cancellationToken).ConfigureAwait(false) ?? 0;

    /// <summary>Counts the users whose mail goes to the domain's relay hosts.</summary>
    public async ValueTask<long> CountRelayedAsync(DomainId domain, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumberAsync(
                "SELECT count(*) FROM account a JOIN user_move m ON m.mailbox = a.id "
                + $"WHERE a.domain = $1 AND m.state IN ({MailboxRuleSql.States(MailboxAction.Relay, true)})",
                domain.Value),
            cancellationToken).ConfigureAwait(false) ?? 0;
}
