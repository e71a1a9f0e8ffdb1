using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;

namespace MailCluster.Admin.Operations;

/// <summary>A part of a shared mailbox's settings that its members manage.</summary>
/// <param name="Service">The switch that must be on for both the member and the mailbox.</param>
internal sealed record MemberTask(AccessRights Rights, UserSwitches Service)
{
    public static readonly MemberTask Quarantine = new(AccessRights.Member, UserSwitches.None);

    public static readonly MemberTask Collections = new(AccessRights.Member, UserSwitches.Dav);

    /// <summary>Reads the automatic reply, or turns it off.</summary>
    public static readonly MemberTask Reply = new(AccessRights.Member | AccessRights.SendAs, UserSwitches.None);

    public static readonly MemberTask StartReply = Reply with { Service = UserSwitches.Sending };
}

/// <summary>
/// Like <see cref="CallerDirectory.User"/>, but a mailbox user also finds the shared mailboxes in which that user is a
/// member. The membership is read for each request. The caller remains the person, also in the audit log.
/// </summary>
internal sealed class MemberDirectory(CallerDirectory lookup, MailboxOwners owners, Delegations delegations)
{
    public GuardedLookup<AccountRecord> User(
        Caller caller, Permission permission, MemberTask task, string address, CancellationToken cancellationToken) =>
        new(caller.Require(permission), "user", address,
            () => lookup.FindUserAsync(Caller.Host, address, cancellationToken),
            mailbox => AdmitAsync(caller, mailbox, task, address));

    private async ValueTask<Refusal?> AdmitAsync(Caller caller, AccountRecord mailbox, MemberTask task, string address)
    {
        if (!caller.Manages(mailbox))
        {
            return await CheckMemberAsync(caller, mailbox, task, address);
        }

        return task == MemberTask.Collections ? caller.RequireUnlocked(mailbox) : null;
    }

    private async Task<Refusal?> CheckMemberAsync(Caller caller, AccountRecord mailbox, MemberTask task, string address)
    {
        if (!mailbox.IsShared || caller.Account is not { } id)
        {
            return Refusal.NotFound("user", address);
        }

        if (await owners.FindAsync(id.Mailbox) is not { } person)
        {
            return Refusal.NotFound("user", address);
        }

        var rightsForService = await delegations.FindRightsAsync(person, mailbox, task.Service);
        if (rightsForService.Has(task.Rights))
        {
            return null;
        }

        // Only a member learns the reason.
        var rights = await delegations.FindRightsAsync(person, mailbox, UserSwitches.None);
        if (rights == AccessRights.None)
        {
            return Refusal.NotFound("user", address);
        }

        if (rights.Has(task.Rights))
        {
            return Refusal.Forbidden($"An administrator has turned this off for you or for {mailbox.Address}.");
        }

        if (task.Rights.Has(AccessRights.SendAs))
        {
            return Refusal.Forbidden("Only members who may write and send can do this.");
        }

        return Refusal.Forbidden("Only members who may write can do this.");
    }
}
