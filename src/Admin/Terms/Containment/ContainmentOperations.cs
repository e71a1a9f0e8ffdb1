using System.Security.Cryptography;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.AutoReplies;
using MailCluster.Admin.Accounts.Forwarding;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.Queue;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Containment;

/// <summary>Locks a thief out of an account. Unlike a suspended user, a contained one still receives mail.</summary>
internal sealed class ContainmentOperations(
    CallerDirectory lookup, ContainmentStore store, ForwardingOperations forwarding, SieveOperations sieve,
    ReplyOperations replies, QueueWrites queue, AuditLog auditLog, NewPasswords hasher, IShareStore shares,
    SetUpStore setUp, AdministratorStore administrators)
{
    private const int ShownMax = 100;
    private const int RowsPerCommit = 500;
    private const int RandomPasswordLength = 64;

    public Task<Outcome<ContainmentView>> FindAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ReadTenant, address, cancel)
            .RunAsync(user => DescribeAsync(caller, user, address, cancel));

    /// <summary>One commit does it all. Each node ends the user's sessions when it learns of that commit.</summary>
    public Task<Refusal?> ContainAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancel).RunAsync(async user =>
        {
            var password = RandomNumberGenerator.GetHexString(RandomPasswordLength);
            var keys = await hasher.HashAsync(caller, null, password, cancel);
            if (user.DirectoryKey is not null)
            {
                caller.Warn("Change the password in the directory before you release the account.");
            }

            foreach (var same in await administrators.ListAsync(user, cancel))
            {
                caller.Warn($"This also locks the administrator {same.Name}, and voids the API tokens that they made. "
                    + "Give that administrator a new password before you release the account.");
            }

            using var audit = caller.Audit("user.contain", user).Set("contained", user.IsContained, true)
                .Set("appPasswords", user.AppPasswords.Length, 0);
            return Refusal.From(await store.ContainAsync(user, keys, caller.IsHost, cancel), "user", address);
        });

    public Task<Refusal?> ReleaseAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancel).RunAsync(async user =>
        {
            SetUpItem[] stopped = [];
            if (user.IsContained)
            {
                stopped = await setUp.ListAsync(user, cancel);
            }

            using var audit = caller.Audit("user.release", user).Set("contained", user.IsContained, false);
            var refusal = Refusal.From(await store.ReleaseAsync(user, caller.IsHost, cancel), "user", address);
            if (refusal is not null && !caller.IsHost)
            {
                return Refusal.Forbidden($"The host has contained {user.Address}, so only the host can release it.");
            }

            return caller.WarnIfDone(refusal, "This works again", stopped);
        });

    public Task<Outcome<QueueChangeView>> RemoveQueuedAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancel).RunAsync<QueueChangeView>(async user =>
        {
            // The tenant cannot read the entries that the queue writes with each commit.
            using (var audit = caller.Audit("user.remove-queued", user))
            {
                await auditLog.RecordAsync(audit, cancel);
            }

            var count = 0L;
            var after = default(SpoolId);
            while (await store.ListQueuedAsync(user, after, RowsPerCommit, cancel) is [.., var last] rows)
            {
                await queue.RemoveOfUserAsync(caller, user.Id, rows);
                count += rows.Length;
                after = last.Id;
            }

            return new QueueChangeView(count);
        });

    private static (string Mailbox, string Kind, string Name) KeyOf(SetUpItem item) =>
        (item.Mailbox, item.Kind, item.Name);

    private async Task<Outcome<ContainmentView>> DescribeAsync(
        Caller caller, AccountRecord user, string address, CancellationToken cancel)
    {
        var targets = await forwarding.FindAsync(caller, address, cancel);
        var scripts = await sieve.ListAsync(caller, new(address), cancel);
        var reply = await replies.FindAsync(caller, address, cancel);
        if ((targets.Refusal ?? scripts.Refusal ?? reply.Refusal) is { } refusal)
        {
            return refusal;
        }

        var queued = await store.ListQueuedAsync(user, default, ShownMax + 1, cancel);
        var shown = queued.Take(ShownMax).Select(static row => new QueuedCopyView(
            row.Envelope.Sender, row.Envelope.Recipient, row.Queued, row.Remote!.ForwardedBy is not null));
        var elsewhere = await setUp.ListAsync(user, cancel);

        // A script that a colleague has saved since, or that is older than the record, may be the thief's too.
        var outbound = await setUp.ListOutboundAsync(user.Tenant, Grantee.Of(user.Id), cancel);
        var others = outbound.ExceptBy(elsewhere.Select(KeyOf), KeyOf);

        var grants = await shares.ListGrantsAsync(user.Id.Mailbox, null);
        var isInDirectory = user.DirectoryKey is not null;
        var hasReply = reply.Value!.Text.Length > 0;
        var hasMoreQueued = queued.Length > ShownMax;
        return new ContainmentView(
            user.IsContained, isInDirectory, targets.Value!.Targets, scripts.Value!.Items, hasReply,
            user.HasSecondFactor, [.. shown], hasMoreQueued, grants.Length)
        {
            Elsewhere = [.. elsewhere.Select(SetUpView.Of)],
            TeamFilters = [.. others.Select(SetUpView.Of)],
        };
    }
}
