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
        Func<string, Task<Refusal?>>? run = request.Action switch
        {
            "suspend" => user => users.SuspendAsync(caller, user, isSuspended: true, cancellationToken),
            "resume" => user => users.SuspendAsync(caller, user, isSuspended: false, cancellationToken),
            "remove" => user =>
                users.RemoveAsync(caller with { OnWarning = null }, user, forGood: false, cancellationToken),
            "require-change" => user => access.RequireChangeAsync(caller, user, cancellationToken),
            "revoke-invitation" => user => access.RevokeInvitationAsync(caller, user, cancellationToken),
            _ => null,
        };
        var invalid = run is null ? Refusal.Invalid("The action", $"Use {BulkRequest.Forms}.")
            : request.Users.Count > AccessOperations.UsersMax
                ? Refusal.Invalid("The list of users", $"Send at most {AccessOperations.UsersMax} at a time.")
            : null;
        var found = caller.Require(Permission.ReadTenant) ?? caller.Require(PermissionFor(request.Action)) ?? invalid
            ?? await lookup.FindUsersAsync(caller, request.Users, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        // One search for all users replaces the one that each removal would make for its warnings.
        var left = request.Action == "remove"
            ? (await references.PreviewUsersAsync(caller, request.Users, cancellationToken)).Value : null;
        foreach (var note in ReferenceView.NotesOf(left ?? []))
        {
            caller.Warn(note);
        }

        var (changed, skipped) = (new List<string>(), new List<SkippedUser>());
        foreach (var user in found.Value)
        {
            // "Select all" includes the postmaster, whose mail every domain must accept (RFC 5321 §4.5.1).
            if (request.Action is "remove" or "suspend"
                && user.LocalPart.Equals(AddressName.Postmaster, StringComparison.OrdinalIgnoreCase))
            {
                skipped.Add(new(user.Address, "Every domain needs its postmaster."));
            }
            else if (await run!(user.Address) is { } refusal)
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
}
