using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Containment;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Sharing;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Sharing.Shares;

/// <summary>Writes and audits the grants of shares and of memberships. The caller has checked the permission.</summary>
internal sealed class GrantChanges(IShareStore shares, SharedMailboxStore store, SetUpStore setUp)
{
    private const int IdentifierLengthMax = 400;

    public static Refusal? Check(string? identifier) =>
        identifier?.Trim() is not { Length: > 0 and <= IdentifierLengthMax } text || text.Any(char.IsControl)
            ? Refusal.Invalid("The user or group", "Use a user's address, $name for a group, or anyone.")
            : null;

    /// <summary>Gives the grantee exactly these rights on each part. No rights end the grants.</summary>
    /// <param name="parts">The first is the part that the request has named.</param>
    public async Task<Refusal?> SetAsync(
        Caller caller, string action, AccountRecord owner, SharedPart[] parts, string identifier, AccessRights rights,
        CancellationToken cancellationToken)
    {
        var (who, named) = (identifier.Trim(), parts[0]);
        if (await store.FindGranteeAsync(owner, who, caller.In(owner), cancellationToken) is not { } grantee)
        {
            return Unknown(who);
        }

        var held = (await shares.ListGrantsAsync(owner.Id.Mailbox, parts.Length == 1 ? named : null))
            .Where(grant => grant.Grantee == grantee)
            .ToDictionary(static grant => grant.Part, static grant => grant.Rights);
        var changed = Array.FindAll(parts, part => held.GetValueOrDefault(part) != rights);
        if (changed.Length == 0)
        {
            return rights != AccessRights.None ? null : new(
                RefusalKind.NotFound, "No such share",
                $"The {named.Kind.Noun()} {(named.Name.Length > 0 ? named.Name : owner.Address)} is not shared with "
                + $"{who}.");
        }

        var filters = named.Kind == ShareKind.Mailbox && !rights.Has(held.GetValueOrDefault(named))
            ? await setUp.ListOutboundAsync(owner, cancellationToken) : [];
        using var audit = caller.Audit(action, owner).Set("grantee", null, who)
            .Set(named.Kind.Word(), null, named.Name.Length > 0 ? named.Name : null)
            .Set("subfolders", null, parts.Length > 1 ? parts.Length - 1 : null)
            .Set("rights", AuditText(held.GetValueOrDefault(named)), AuditText(rights));
        return await store.SetRightsAsync(owner, changed, who, rights, caller.In(owner), cancellationToken) switch
        {
            GrantOutcome.Done => caller.WarnIfDone(null, SetUpWarnings.TeamFilters, filters),
            GrantOutcome.UnknownGrantee => Unknown(who),
            GrantOutcome.IsOwner => Refusal.Conflict("The owner has all rights", $"Name somebody other than {who}."),
            GrantOutcome.IsSharedMailbox => Refusal.Conflict(
                "A shared mailbox cannot get rights", $"{who} is a shared mailbox. Name its members or a group."),
            GrantOutcome.SharingIsOff => Refusal.Conflict("Sharing is off", "An administrator has turned sharing off."),
            GrantOutcome.NotWithAnyone => Refusal.Conflict(
                "Sharing with all users is off",
                "Only an administrator can share with all users, because the shared address book is off."),
            GrantOutcome.TooMany => Refusal.Full(
                "There are too many shares",
                $"A folder or collection can have {ShareStore.GrantsPerPartMax} shares, and a mailbox "
                + $"{ShareStore.GrantsPerOwnerMax}. Share with a group instead."),
            _ => Refusal.Changed("The mailbox was changed by another request"),
        };
    }

    /// <summary>A user of another tenant gets the same answer as one who does not exist (invariant I9).</summary>
    private static Refusal Unknown(string identifier) => new(
        RefusalKind.NotFound, "No such user or group",
        $"The tenant has no user or group {identifier}. Use a user's own address, $name for a group, or anyone.");

    private static string? AuditText(AccessRights rights) => rights == AccessRights.None ? null
        : (RightsText.Format(rights) + (rights.Has(AccessRights.SendAs) ? " send" : "")).Trim();
}
