using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Accounts.Onboarding;

/// <summary>Runs one operation for several users. Each has its own commit and audit entry.</summary>
internal sealed class BulkOperations(
    CallerDirectory lookup, UserOperations users, AccessOperations access, ReferenceOperations references)
{
    /// <summary>An unknown user refuses the whole request. Any other refusal skips only its user.</summary>
    public async Task<Outcome<BulkView>> RunAsync(
        Caller caller, BulkRequest request, CancellationToken cancellationToken)
    {
        var denied = caller.Require(Permission.ReadTenant) ?? caller.Require(PermissionFor(request.Action));
        if (denied is not null)
        {
            return denied;
        }

        if (OperationFor(caller, request.Action, cancellationToken) is not { } run)
        {
            return Refusal.Invalid("The action", $"Use {BulkRequest.Forms}.");
        }

        if (request.Users.Count > AccessOperations.UsersMax)
        {
            return Refusal.Invalid("The list of users", $"Send at most {AccessOperations.UsersMax} at a time.");
        }

        var found = await lookup.FindUsersAsync(caller, request.Users, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        if (request.Action == "remove")
        {
            // One search for all users replaces the one that each removal would make for its warnings.
            var preview = await references.PreviewUsersAsync(caller, request.Users, cancellationToken);
            foreach (var note in ReferenceView.NotesOf(preview.Value ?? []))
            {
                caller.Warn(note);
            }
        }

        var changed = new List<string>();
        var skipped = new List<SkippedUser>();
        foreach (var user in found.Value)
        {
            // "Select all" includes the postmaster, whose mail every domain must accept (RFC 5321 §4.5.1).
            if (request.Action is "remove" or "suspend"
                && user.LocalPart.Equals(AddressName.Postmaster, StringComparison.OrdinalIgnoreCase))
            {
                skipped.Add(new(user.Address, "Every domain needs its postmaster."));
            }
            else if (await run(user.Address) is { } refusal)
            {
                skipped.Add(new(user.Address, refusal.Detail));
            }
            else
            {
                changed.Add(user.Address);
            }
        }

        return new BulkView(changed, skipped);
    }

    public static Permission PermissionFor(string action) =>
        action is "suspend" or "resume" or "remove" ? Permission.ChangeTenant : Permission.ResetPassword;

    /// <summary>Returns the operation for one address, or null if the action is unknown.</summary>
    private Func<string, Task<Refusal?>>? OperationFor(
        Caller caller, string action, CancellationToken cancellationToken) => action switch
        {
            "suspend" => user => users.SuspendAsync(caller, user, isSuspended: true, cancellationToken),
            "resume" => user => users.SuspendAsync(caller, user, isSuspended: false, cancellationToken),
            "remove" => user =>
                users.RemoveAsync(caller with { OnWarning = null }, user, forGood: false, cancellationToken),
            "require-change" => user => access.RequireChangeAsync(caller, user, cancellationToken),
            "revoke-invitation" => user => access.RevokeInvitationAsync(caller, user, cancellationToken),
            _ => null,
        };
}
