using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.Queue;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Migration.Moves;

/// <summary>Changes the state of users who move between servers. Like an import, it is the host's work.</summary>
internal sealed class MoveOperations(
    CallerDirectory lookup, IMailStore store, MoveStore moves, Spool spool, Rerouting rerouting,
    QueueWrites queue, DomainSettingStore domains)
{
    public const int UsersMax = 1000;

    /// <summary>The state with which a move to this server begins.</summary>
    public const MoveState FirstState = MoveState.Moving;

    private const int RowsPerCommit = 200;

    public Task<Outcome<MoveView>> FindAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeHost, address, cancel).RunAsync<MoveView>(async user =>
        {
            // The queue is read first, so that a message that is delivered meanwhile is counted at least once.
            var queued = await moves.CountQueuedAsync(user.Id.Mailbox, cancel);
            var folders = await store.Folders.ListAsync(user.Id.Mailbox, withCounts: true, cancel);
            var views = (folders?.Folders ?? []).Select(static row => new MovedFolderView(
                row.Name, row.SpecialUse, row.UidValidity.Value, row.Counts?.Messages ?? 0, row.Counts?.Octets ?? 0,
                (long)row.HighestModSeq.Value));
            return new MoveView(user.Address, MoveNames.Of(user.Move), queued, [.. views]);
        });

    public async Task<Outcome<MoveChangeView>> SetAsync(Caller caller, MoveRequest request, CancellationToken cancel)
    {
        var states = Array.FindAll(Enum.GetValues<MoveState>(), each => MoveNames.Of(each) == request.State);
        if ((caller.Require(Permission.ChangeHost) ?? Check(request, states)) is { } refusal)
        {
            return refusal;
        }

        var found = await lookup.FindUsersAsync(caller, request.Users, cancel);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var state = states[0];
        var active = await moves.FilterActiveAsync([.. found.Value.Select(static user => user.Id.Value)], cancel);
        var unrelayed = await FindUnrelayedDomainsAsync(found.Value, cancel);
        var accepted = new List<AccountRecord>();
        var skipped = new List<UnchangedUser>();
        foreach (var user in found.Value)
        {
            var worksHere = user.Move == MoveState.Finished
                || (user.Move == MoveState.None && active.Contains(user.Id.Value));
            if (FindObstacle(user, state, worksHere && !request.Force, unrelayed) is { } obstacle)
            {
                skipped.Add(new(user.Address, obstacle));
            }
            else
            {
                accepted.Add(user);
            }
        }

        await ChangeAsync(caller, accepted.FindAll(user => user.Move != state), state, cancel);
        if (state == MoveState.Moving && accepted.Count > 0)
        {
            foreach (var name in unrelayed)
            {
                caller.Warn(WarningOfNoRelay(name));
            }
        }

        return new MoveChangeView(accepted.ConvertAll(static user => user.Address), skipped);
    }

    public static string WarningOfNoRelay(string domain) =>
        $"{domain} has no relay host, so mail for its moving users waits here, for at most 5 days.";

    private static string? FindObstacle(
        AccountRecord user, MoveState state, bool worksHere, HashSet<string> unrelayed) => state switch
    {
        MoveState.Moving or MoveState.Held when worksHere =>
            "The user already works on this server. Force the change to close the mailbox.",
        MoveState.Finished when user.Move == MoveState.None => "The user is not moving.",
        MoveState.Away when unrelayed.Contains(user.DomainName) =>
            $"{user.DomainName} has no relay host that could take the user's mail.",
        _ => null,
    };

    private static Refusal? Check(MoveRequest request, MoveState[] states)
    {
        if (states.Length != 1)
        {
            return Refusal.Invalid("The state", "Use moving, held, finished, away or none.");
        }

        if (request.Users.Count > UsersMax)
        {
            return Refusal.Invalid("The list of users", $"Send at most {UsersMax} at a time.");
        }

        return null;
    }

    private async Task<HashSet<string>> FindUnrelayedDomainsAsync(AccountRecord[] users, CancellationToken cancel)
    {
        var unrelayed = new HashSet<string>();
        foreach (var name in users.Select(static user => user.DomainName).Distinct())
        {
            if (await store.Directory.FindDomainAsync(name, cancel) is not { Relay: not null })
            {
                unrelayed.Add(name);
            }
        }

        return unrelayed;
    }

    private async Task ChangeAsync(Caller caller, List<AccountRecord> users, MoveState state, CancellationToken cancel)
    {
        if (users is not [var first, ..])
        {
            return;
        }

        using (var audit = caller.Audit("user.move", first).Set("move", MoveNames.Of(first.Move), MoveNames.Of(state)))
        {
            foreach (var user in users.Skip(1))
            {
                audit.Add("user.move", user.Tenant, user.Address, user.Id)
                    .Set("move", MoveNames.Of(user.Move), MoveNames.Of(state));
            }

            await moves.SetAsync(users, state, cancel);
        }

        spool.Wake([.. users.Select(static user => user.Id.Mailbox)]);
        foreach (var user in users.Where(static user => user.IsAtRelayHost).DistinctBy(static user => user.Domain))
        {
            // The queue routes a row again when it becomes due.
            if (await domains.CountRelayedAsync(new(user.Domain, user.Tenant, user.DomainName), cancel) > 0)
            {
                await foreach (var rows in rerouting.ListMisroutedAsync(user.DomainName).Chunk(RowsPerCommit))
                {
                    await queue.MakeDueAsync(caller, [.. rows]);
                }
            }
        }
    }
}
