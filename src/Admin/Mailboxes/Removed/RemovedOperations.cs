using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Mailboxes.Removed;

/// <summary>Lists and restores removed messages and users (Quota.KeepRemovedMessages, KeepRemovedUsers).</summary>
internal sealed class RemovedOperations(
    CallerDirectory lookup, IRemovedStore removed, MessageRestorer restorer, RestoreRoom room, AuditLog auditLog)
{
    public async Task<Outcome<Page<RemovedMessageView>>> ListMessagesAsync(
        Caller caller, string address, PageRequest page, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadMailbox) is { } denied)
        {
            return denied;
        }

        if (page.Fault is { } fault)
        {
            return fault;
        }

        if (!page.TryAfterNumber(out var after))
        {
            return PageRequest.InvalidAfter;
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
        {
            return Refusal.NotFound("mailbox", address);
        }

        var rows = await removed.ListMessagesAsync(
            account.Id.Mailbox, new MessageNumber(after), page.RowsToRead, cancellationToken);
        return page.Of(
            rows,
            row => new RemovedMessageView(Text(row.Body), row.Octets, row.Received, row.Removed)
            {
                Folder = row.Folder?.Name ?? FolderName.Inbox,
            },
            row => row.Number.Value.ToString(CultureInfo.InvariantCulture));
    }

    public Task<Outcome<RestoredView>> RestoreMessagesAsync(
        Caller caller, string address, WantedMessages wanted, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeTenant, address, cancellationToken)
        .RunAsync(account => RestoreIntoAsync(caller, account, wanted, cancellationToken));

    public Task<Outcome<Page<RemovedUserView>>> ListUsersAsync(
        Caller caller, string domain, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, domain, cancellationToken)
        .RunAsync<Page<RemovedUserView>>(async found =>
        {
            var rows = await removed.ListAccountsAsync(found.Name, PageRequest.RowsMax, cancellationToken);
            return new Page<RemovedUserView>(
                [.. rows.Select(row => new RemovedUserView(row.Address, row.Removed, row.Id.Value))], null);
        });

    public async Task<Refusal?> RestoreUserAsync(Caller caller, string address, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (!MailAddressText.TrySplit(address, out var localPart, out var domain, out _))
        {
            return Refusal.NotFound("removed user", address);
        }

        if (await lookup.FindDomainAsync(caller, domain, cancellationToken) is not { } found)
        {
            return Refusal.NotFound("removed user", address);
        }

        if (!caller.IsHost)
        {
            var full = await room.CheckUserAsync(localPart, found, cancellationToken);
            if (full is not null)
            {
                return full;
            }
        }

        using var audit = caller.Audit("user.restore", found.Tenant, address).Set("address", null, address);
        return await removed.RestoreAccountAsync(localPart, found.Name, cancellationToken) switch
        {
            DirectoryChange.Done => null,
            DirectoryChange.AlreadyExists => Refusal.Taken(
                "The address is taken", $"A user or an alias now has the address {address}. Remove that first."),
            DirectoryChange.Conflict => Refusal.Full("The tenant is full", "It has reached its user limit."),
            _ => Refusal.NotFound("removed user", address),
        };
    }

    private static string Text(BodyId body) => body.Value.ToString("X", CultureInfo.InvariantCulture);

    private async Task<Outcome<RestoredView>> RestoreIntoAsync(
        Caller caller, AccountRecord account, WantedMessages wanted, CancellationToken cancellationToken)
    {
        HashSet<string>? ids = wanted.Messages is null ? null : new(wanted.Messages, StringComparer.OrdinalIgnoreCase);
        var since = wanted.Since ?? DateTimeOffset.MinValue;
        if (!caller.IsHost)
        {
            var full = await room.CheckMessagesAsync(account, IsWanted, cancellationToken);
            if (full is not null)
            {
                return full;
            }
        }

        // The mailbox's owner commits the messages in several batches, so the entry is committed first.
        using var audit = caller.Audit("mailbox.restore", account).Set("since", null, wanted.Since)
            .Set("messages", null, wanted.Messages);
        await auditLog.RecordAsync(audit, cancellationToken);
        var restored = await restorer.RestoreAsync(account.Id.Mailbox, IsWanted, cancellationToken);
        if (restored == 0 && ids is not null)
        {
            return Refusal.NotFound("removed message", string.Join(", ", ids));
        }

        return new RestoredView(restored);

        bool IsWanted(RemovedMessage row) => row.Removed >= since && (ids is null || ids.Contains(Text(row.Body)));
    }
}
