using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.WaysIn;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.Onboarding;

/// <summary>Gives users a way to log in: an invitation link or a generated password.</summary>
internal sealed class AccessOperations(
    CallerDirectory lookup, UserStore users, InvitationStore store, Invitations invitations, NewPasswords hasher,
    WayInOperations ways)
{
    /// <summary>Hashing this many passwords takes a fraction of a second, and their commit is short.</summary>
    public const int UsersMax = 200;

    /// <summary>Checks everything but the users, so that it can run before they are added.</summary>
    public Refusal? Check(Caller caller, AccessRequest request) => RequireStaff(caller) ?? request switch
    {
        { Users.Count: > UsersMax } => Refusal.Invalid("The list of users", $"Send at most {UsersMax} at a time."),
        { ValidHours: < 1 or > Invitations.HoursMax } =>
            Refusal.Invalid("The validity", $"Use 1 to {Invitations.HoursMax} hours."),
        { EndOtherAccess: true, Access: AccessRequest.Invitation } => Refusal.Invalid(
            "The access", "An invitation keeps the old password until it is used. Set a password to end other access."),
        { Access: AccessRequest.Password } => null,
        { Access: AccessRequest.Invitation or AccessRequest.Temporary } => invitations.RequireConsole(),
        _ => Refusal.Invalid("The access", $"Use {AccessRequest.Forms}."),
    };

    /// <summary>An unknown user refuses the whole request. One who could not use the access is skipped.</summary>
    public async Task<Outcome<AccessList>> GrantAsync(
        Caller caller, AccessRequest request, CancellationToken cancellationToken)
    {
        var refusal = Check(caller, request) ?? WayInOperations.RequireToEnd(caller, request.EndOtherAccess);
        if (refusal is not null)
        {
            return refusal;
        }

        var found = await lookup.FindUsersAsync(caller, request.Users, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var granted = new List<AccessView>();
        var eligible = found.Value.Where(user => ObstacleOf(caller, user) is null);
        foreach (var tenant in eligible.GroupBy(static user => user.Tenant))
        {
            if (request.Access == AccessRequest.Invitation)
            {
                granted.AddRange(await InviteAsync(caller, [.. tenant], request.ValidHours, cancellationToken));
            }
            else
            {
                granted.AddRange(await GenerateAsync(caller, [.. tenant], request.Access, cancellationToken));
            }
        }

        var grantedAddresses = granted.Select(static one => one.Address);
        var served = found.Value.IntersectBy(grantedAddresses, static user => user.Address);
        await ways.AfterPasswordAsync(
            caller, [.. served.Select(static user => new Invitee(user))], request.EndOtherAccess, cancellationToken);

        var skipped = new List<SkippedUser>();
        foreach (var user in found.Value.ExceptBy(grantedAddresses, static user => user.Address))
        {
            var reason = ObstacleOf(caller, user) ?? "The user was changed meanwhile. Try again.";
            skipped.Add(new SkippedUser(user.Address, reason));
        }

        return new AccessList(granted, [.. skipped]);
    }

    public Task<Refusal?> RevokeInvitationAsync(Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ResetPassword, address, cancellationToken).RunAsync(async user =>
        {
            using var audit = caller.Audit("invitation.revoke", user);
            return Refusal.From(await store.RemoveAsync(user.Id, cancellationToken), "invitation for", address);
        });

    /// <summary>Makes the present password good only for choosing a new one.</summary>
    public Task<Refusal?> RequireChangeAsync(Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ResetPassword, address, cancellationToken)
        .Validate(() => RequireStaff(caller) ?? invitations.RequireConsole()).RunAsync(async user =>
        {
            if (user is { Keys: null, ForeignHash: null })
            {
                return Refusal.Conflict("There is no password", $"{user.Address} has no password on this server.");
            }

            using var audit = caller.Audit("user.require-change", user);
            return Refusal.From(await users.RequireChangeAsync(user, cancellationToken), "user", address);
        });

    /// <summary>Users must not replace their own password without giving the present one.</summary>
    private static Refusal? RequireStaff(Caller caller) =>
        caller.Require(Permission.ReadTenant) ?? caller.Require(Permission.ResetPassword);

    public static string? ObstacleOf(Caller caller, AccountRecord user)
    {
        if (caller.RequireForCredentials(user) is { } refusal)
        {
            return refusal.Detail;
        }

        return user switch
        {
            { IsShared: true } => "A shared mailbox has no password. Its members open it with their own.",
            { DirectoryKey: not null } => "The password is kept in a directory.",
            { Suspended: true } => "The user is suspended.",
            { IsContained: true } => "The account is contained. Release it first.",
            _ => null,
        };
    }

    private static AuditScope Audit(Caller caller, AccountRecord[] people, string access)
    {
        var first = people[0];
        var target = people.Length == 1 ? first.Address : first.DomainName;
        return caller.Audit("user.access", first.Tenant, target)
            .Set("access", null, access).Set("users", null, people.Length);
    }

    private async Task<IEnumerable<AccessView>> InviteAsync(
        Caller caller, AccountRecord[] people, int? hours, CancellationToken cancellationToken)
    {
        var expires = invitations.ExpiryFor(caller, hours);
        var links = Array.ConvertAll(people, _ => invitations.NewLink());
        using var audit = Audit(caller, people, AccessRequest.Invitation);
        foreach (var user in people)
        {
            audit.Add("invitation.add", user.Tenant, user.Address, user.Id).Set("expires", null, expires);
        }

        var invited = people.Zip(links, (user, link) => (new Invitee(user) { Maker = caller.Maker }, link.Hash));
        await store.AddAsync([.. invited], expires, cancellationToken);
        return people.Zip(
            links, (user, link) => new AccessView(user.Address, user.DisplayName, null, link.Link, expires));
    }

    private async Task<IEnumerable<AccessView>> GenerateAsync(
        Caller caller, AccountRecord[] people, string access, CancellationToken cancellationToken)
    {
        var passwords = people.ToDictionary(static user => user.Id, _ => GeneratedPassword.Make());
        var keys = await hasher.RunAsync(
            caller,
            iterations => Array.ConvertAll(
                people, user => (user, PasswordHasher.HashFor(user, passwords[user.Id], iterations))),
            cancellationToken);
        var granted = new List<AccessView>();
        using var audit = Audit(caller, people, access);
        await users.SetKeysAsync(keys, mustChange: access == AccessRequest.Temporary, RecordGrant, cancellationToken);
        return granted;

        void RecordGrant(AccountRecord user)
        {
            audit.Add("user.password", user.Tenant, user.Address, user.Id);
            granted.Add(new(user.Address, user.DisplayName, passwords[user.Id]));
        }
    }
}
