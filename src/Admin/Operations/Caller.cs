using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Operations;

/// <summary>
/// The person, token or job on whose behalf an operation runs. This is the only place that says what a role may do.
/// </summary>
/// <param name="Tenant">The only tenant that the caller can reach, or null for staff and tokens of the host.</param>
/// <param name="Name">Identifies the caller in the audit log.</param>
internal sealed record Caller(Role Role, TenantId? Tenant, string Name)
{
    private static readonly Refusal s_readOnly = Refusal.Forbidden("This token can only read.");

    /// <summary>The holder of the token file, who may do everything.</summary>
    public static Caller Host { get; } = new(Role.HostAdministrator, null, "token file");

    /// <summary>The account of a mailbox user, who can reach no other.</summary>
    public AccountId? Account { get; init; }

    /// <summary>The id of an administrator who has logged in. Null for tokens.</summary>
    public long? Administrator { get; init; }

    /// <summary>The address of the user who is that administrator, or null.</summary>
    public string? User { get; init; }

    /// <summary>The name of that administrator, or of the one who has made the caller's token.</summary>
    public string? Maker { get; init; }

    /// <summary>True for a token whose maker has left. Only the SCIM server takes it, for deactivations.</summary>
    public bool IsStopped { get; init; }

    /// <summary>The host has locked the caller's tenant or mailbox, so the caller has no permission.</summary>
    public bool IsLockedByHost { get; init; }

    /// <summary>The <see cref="Login.Id"/> of a person. Null for tokens and jobs.</summary>
    public long? LoginId => Account?.Value ?? -Administrator;

    /// <summary>False for a token with the scope "read".</summary>
    public bool CanWrite { get; init; } = true;

    /// <summary>True for a token with the scope "scim". It may do nothing until the SCIM server clears this.</summary>
    public bool IsForScimOnly { get; init; }

    /// <summary>When the caller's token expires. It cannot create credentials that last longer.</summary>
    public DateTimeOffset? Expires { get; init; }

    /// <summary>The client's IP address, or null for a job.</summary>
    public string? Source { get; init; }

    /// <summary>
    /// True for the role, even if the token can only read. It does not replace <see cref="Require"/>.
    /// </summary>
    public bool IsHost => Role == Role.HostAdministrator;

    /// <summary>The party whose quotas, switches and suspensions the caller changes.</summary>
    public Party Party => IsHost ? Party.Host : Party.Tenant;

    /// <summary>Passes a warning to the client of this request. Null if nobody would read it.</summary>
    public Action<string>? OnWarning { get; init; }

    public AuditActor Actor => new(Name, (int)Role, Source ?? "");

    /// <summary>A background job of the node, such as "directory sync".</summary>
    public static Caller Job(string name) => Host with { Name = name };

    /// <summary>Tells the caller, in whole sentences, about a problem that did not stop the operation.</summary>
    public void Warn(string? warning)
    {
        if (warning is not null)
        {
            OnWarning?.Invoke(warning);
        }
    }

    /// <summary>Returns who is recorded with what the caller sets up in the mailbox.</summary>
    public Acting In(AccountRecord mailbox) => new(Account ?? default, mailbox.Id);

    public bool May(Permission permission) => Require(permission) is null;

    /// <summary>Returns null if the caller has the permission. Every operation calls this first.</summary>
    public Refusal? Require(Permission permission)
    {
        if (!RoleGrants(permission))
        {
            var isHostOnly = permission is Permission.ReadHost or Permission.ChangeHost;
            return isHostOnly ? Refusal.HostOnly : Refusal.Forbidden($"The role {Role.Name()} cannot do this.");
        }

        if (RequireApiScope() is { } refusal)
        {
            return refusal;
        }

        if (!CanWrite && !OnlyReads(permission))
        {
            return s_readOnly;
        }

        return null;
    }

    public Refusal? RequireApiScope()
    {
        if (IsForScimOnly)
        {
            return Refusal.Forbidden("This token works only for SCIM.");
        }

        if (IsLockedByHost)
        {
            return Locked("Your provider has locked this account.");
        }

        if (IsStopped)
        {
            return Refusal.Forbidden($"This token is stopped, because its maker {Maker} was locked. Add a new one.");
        }

        return null;
    }

    /// <summary>
    /// Refuses a token that would expire before the access that it creates. Every operation calls this that can yield
    /// an administrator, a token or a login provider.
    /// </summary>
    /// <param name="action">Completes the sentence "A token that expires cannot".</param>
    /// <param name="until">The end of the new access, or null if it has none.</param>
    public Refusal? RequireLasting(string action, DateTimeOffset? until = null) =>
        Expires is null || until <= Expires ? null : Refusal.Forbidden($"A token that expires cannot {action}.");

    /// <summary>Refuses a caller who could gain a master login by replacing this user's credentials.</summary>
    public Refusal? RequireForCredentials(AccountRecord user)
    {
        var isOwnAccount = Account == user.Id;
        if (!user.IsMaster || isOwnAccount || May(Permission.GrantMasterLogin))
        {
            return null;
        }

        return Refusal.Forbidden(
            $"{user.Address} has a master login, so only an administrator can change its credentials.");
    }

    /// <summary>Refuses a tenant's staff the contents of a locked mailbox, and whatever frees its address.</summary>
    /// <param name="locked">The address of such a mailbox among those that are affected, or null.</param>
    public Refusal? RequireUnlocked(string? locked)
    {
        if (locked is null || Tenant is null)
        {
            return null;
        }

        return Locked($"The host has locked {locked}, so only the host can read, export, rename or remove it.");
    }

    /// <inheritdoc cref="RequireUnlocked(string?)"/>
    public Refusal? RequireUnlocked(AccountRecord? user) =>
        RequireUnlocked(user is { IsLocked: true } ? user.Address : null);

    /// <summary>Refuses an administrator who would lock their own login together with this user.</summary>
    public Refusal? RequireOther(AccountRecord? user) => RefuseLockout(User is not null && User == user?.Address);

    /// <inheritdoc cref="RequireOther(AccountRecord?)"/>
    public Refusal? RequireOther(DomainRecord domain) =>
        RefuseLockout(User?.EndsWith($"@{domain.Name}", StringComparison.Ordinal) == true);

    /// <summary>Whether the caller can reach the objects of this tenant. Null means those of the host.</summary>
    public bool Manages(TenantId? tenant) => Role != Role.User && (Tenant is null || Tenant == tenant);

    public bool Manages(AccountRecord account) => Role == Role.User ? Account == account.Id : Manages(account.Tenant);

    /// <summary>
    /// Starts an audit entry. Declare it with "using" just before the call to the store; see <see cref="AuditScope"/>.
    /// </summary>
    /// <param name="action">The kind of object and a verb, such as "user.suspend".</param>
    /// <param name="tenant">The tenant that the change belongs to, or null for the host.</param>
    public AuditScope Audit(string action, TenantId? tenant, string target) => new(Actor, action, tenant, target, null);

    /// <inheritdoc cref="Audit(string, TenantId?, string)"/>
    public AuditScope Audit(string action, DomainRecord domain) => Audit(action, domain.Tenant, domain.Name);

    /// <inheritdoc cref="Audit(string, TenantId?, string)"/>
    public AuditScope Audit(string action, AccountRecord user) =>
        new(Actor, action, user.Tenant, user.Address, user.Id);

    /// <inheritdoc cref="Audit(string, TenantId?, string)"/>
    public AuditScope Audit(string action, Invitee person) =>
        new(Actor, action, person.Tenant, person.Name, person.User?.Id);

    private static Refusal Locked(string detail) => Refusal.Forbidden(detail) with { Code = ErrorCodes.Locked };

    private static bool OnlyReads(Permission permission) =>
        permission is Permission.ReadMailbox or Permission.ReadTenant or Permission.ReadAccess or Permission.ReadHost;

    private bool RoleGrants(Permission permission) => permission switch
    {
        Permission.ReadMailbox or Permission.ResetPassword => true,
        Permission.ChangeMailbox => Role != Role.HelpDesk,
        Permission.ReadTenant => Role >= Role.HelpDesk,
        Permission.ChangeTenant or Permission.ReadAccess or Permission.GrantMasterLogin =>
            Role >= Role.TenantAdministrator,
        Permission.ReadHost => Role >= Role.HelpDesk && Tenant is null,
        _ => IsHost,
    };

    private Refusal? RefuseLockout(bool isOwn)
    {
        if (!isOwn)
        {
            return null;
        }

        return Refusal.Conflict("This would lock you out", $"{User} is your own mailbox. Ask another administrator.");
    }
}
