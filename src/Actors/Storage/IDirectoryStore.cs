using System.Collections.Immutable;
using MailCluster.Actors.Fairness;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;

namespace MailCluster.Actors.Storage;

public sealed record TenantRecord(TenantId Id, string Name);

public sealed record DomainRecord(DomainId Id, TenantId Tenant, string Name)
{
    internal bool IsTenantSuspended { get; init; }

    internal HostLock TenantLock { get; init; }

    /// <summary>The routing that is in force, of its <see cref="RoutingChoices"/>.</summary>
    internal DomainRouting Routing { get; init; }

    /// <summary>None while the domain has its first routing.</summary>
    internal Party RoutingChosenBy { get; init; }

    /// <summary>Null unless the host has named the networks of a filter in front of the domain.</summary>
    internal JunkControl.GatewayNetworks? Gateway { get; init; }

    /// <summary>The result of the last MX lookup that succeeded.</summary>
    internal MxLocation LastMx { get; init; }

    /// <summary>The stored form of the domain's <see cref="JunkControl.RelayTarget"/>, or null for none.</summary>
    internal string? Relay { get; init; }

    /// <summary>The networks of its <see cref="JunkControl.TrustedServers"/>, separated by spaces, or null.</summary>
    internal string? TrustedServers { get; init; }

    /// <summary>The stored form of the domain's <see cref="Shared.Doors.Door"/>, or null for none.</summary>
    internal string? Door { get; init; }

    /// <summary>The domain's source pools as <see cref="Profiles.SettingLines"/>, or null.</summary>
    internal string? Pools { get; init; }
}

/// <param name="Keys">
/// The SCRAM credentials. Null if the account has no password (like the postmaster of a new domain) or only a
/// <see cref="ForeignHash"/>.
/// </param>
/// <param name="CredentialVersion">
/// Increases whenever the password or state changes, which invalidates cached logins.
/// </param>
public sealed record AccountRecord(
    AccountId Id, TenantId Tenant, DomainId Domain, string LocalPart, string DomainName, ScramKeys? Keys,
    bool Suspended, long CredentialVersion)
{
    public string Address => $"{LocalPart}@{DomainName}";

    /// <summary>
    /// A password hash imported from another server, as "{SCHEME}value" (<see cref="Accounts.Foreign.ForeignHash"/>).
    /// It is null once the account has SCRAM credentials.
    /// </summary>
    public string? ForeignHash { get; init; }

    public ImmutableArray<AppPassword> AppPasswords { get; init; } = [];

    /// <summary>True if the account has any password, so the user can log in unless suspended.</summary>
    public bool HasPassword => !HasNoLogin
        && (Keys is not null || ForeignHash is not null || !AppPasswords.IsEmpty || DirectoryKey is not null
            || PasswordProblem is not null);

    /// <summary>Why this node cannot open the sealed credentials, or null. No password may be judged then.</summary>
    internal string? PasswordProblem { get; init; }

    internal PasswordStamp PasswordStamp => new(
        CredentialVersion,
        Keys is { StoredKey.Length: >= sizeof(long) } keys
            ? BitConverter.ToInt64(keys.StoredKey.AsSpan()) : ForeignHash?.GetHashCode(StringComparison.Ordinal) ?? 0);

    internal string TenantName { get; init; } = "";

    /// <summary>The user's full name, or null.</summary>
    internal string? DisplayName { get; init; }

    /// <summary>The tag of the language that the user has chosen, or null.</summary>
    internal string? Language { get; init; }

    /// <summary>The browser's language at the last login, or null if it agreed with the tenant or the host.</summary>
    internal string? BrowserLanguage { get; init; }

    /// <summary>The tag of the tenant's language, or null.</summary>
    internal string? TenantLanguage { get; init; }

    /// <summary>The password works only in the console, and only to choose a new one.</summary>
    internal bool MustChangePassword { get; init; }

    /// <summary>The user only receives mail: a shared mailbox, a room, or a contained account.</summary>
    internal bool HasNoLogin { get; init; }

    /// <summary>The account is a shared mailbox, which its members open with their own passwords.</summary>
    internal bool IsShared { get; init; }

    /// <summary>Mail that members send as this shared mailbox is copied to its Sent folder.</summary>
    internal bool CopiesSent { get; init; }

    /// <summary>The user may open every other mailbox of the tenant with the own password.</summary>
    internal bool IsMaster { get; init; }

    /// <summary>The id of the user's LDAP entry, or null for a local user. The directory checks the password.</summary>
    internal string? DirectoryKey { get; init; }

    /// <summary>The account was stolen. It has no login, and all its switches are off, until it is released.</summary>
    internal bool IsContained { get; init; }

    /// <summary>The switches that are off for the user, including those that follow the tenant's default.</summary>
    internal UserSwitches SwitchedOff { get; init; }

    /// <summary>The lock of the user or of the tenant.</summary>
    internal HostLock Lock { get; init; }

    /// <summary>Null if neither the host nor a plan restricts the user's work.</summary>
    internal Throttle? Throttle { get; init; }

    internal bool IsLocked => Lock != HostLock.None;

    internal AccountState State => AccountState.Of(SwitchedOff, IsContained, Suspended, IsClosed, IsLocked);

    /// <summary>The mailbox is one person's, so it may receive the password links of another account.</summary>
    internal bool MayGetLinks => !IsShared && !IsContained && !Suspended;

    internal bool MaySend => (SwitchedOff & UserSwitches.Sending) == 0;

    internal bool MayForwardOutside => (SwitchedOff & UserSwitches.OutsideForwarding) == 0;

    internal bool IsHidden => (SwitchedOff & UserSwitches.Visible) != 0;

    internal MoveState Move { get; init; }

    /// <summary>The user's mail goes to the domain's relay host, if it has one.</summary>
    internal bool IsAtRelayHost => Allows(MailboxAction.Relay);

    /// <summary>A move has closed the mailbox, so that no client sees or changes an incomplete copy.</summary>
    internal bool IsClosed => !MailboxRules.Allows(MailboxAction.Open, Move);

    internal bool Allows(MailboxAction action) => MailboxRules.Allows(action, Move, Suspended, IsLocked);

    internal bool HasSecondFactor { get; init; }

    internal bool TenantRequiresSecondFactor { get; init; }

    /// <summary>The person at the tenant's login provider to whom the user is linked, or null.</summary>
    internal string? ProviderSubject { get; init; }

    /// <summary>The id by which other systems know the person. It is unique in the tenant.</summary>
    internal long PermanentId { get; init; }

    /// <summary>The name of the user's own plan, or null.</summary>
    internal string? Plan { get; init; }

    /// <summary>The name of the tenant's plan, or null.</summary>
    internal string? TenantPlan { get; init; }

    /// <summary>The person's tokens and sessions from before this time are refused.</summary>
    internal DateTimeOffset? VoidBefore { get; init; }

    /// <summary>The tenant requires single sign-on, so the main password works nowhere.</summary>
    internal bool RequiresProvider { get; init; }

    /// <summary>
    /// Mail protocols cannot ask for a second factor or a new password, so the main password does not work there.
    /// </summary>
    internal bool NeedsAppPassword =>
        HasSecondFactor || TenantRequiresSecondFactor || MustChangePassword || RequiresProvider;
}

/// <param name="LocalPart">
/// The name of the alias. <see cref="CatchAll"/> matches every name in the domain that is neither a user nor another
/// alias.
/// </param>
/// <param name="Targets">
/// Full addresses, which may be aliases themselves. A target with <see cref="CatchAll"/> before the @ means the
/// recipient's own local part in that domain.
/// </param>
public sealed record AliasRecord(DomainId Domain, string LocalPart, string DomainName, ImmutableArray<string> Targets)
{
    public const string CatchAll = "*";

    /// <summary>The group whose address this is, or null for an ordinary alias.</summary>
    internal AliasGroup? Group { get; init; }
}

/// <summary>A mailbox's totals, as shown to an administrator.</summary>
public sealed record MailboxTotals(long Messages, long Octets, DateTimeOffset? Oldest, DateTimeOffset? Newest);

public enum DirectoryChange
{
    Done,
    AlreadyExists,
    NotFound,

    /// <summary>
    /// The change conflicts with existing data, as when a domain still has users or an alias points to itself.
    /// </summary>
    Conflict,
}

/// <summary>
/// Stores tenants, domains, users and aliases. Names are stored as given and compared case-folded: domains match in
/// both their Unicode and ASCII forms (<see cref="Shared.Text.DomainName"/>), and local parts are compared in invariant
/// lower case. Every change is durable when its task completes, and then raises <see cref="Changed"/>.
/// </summary>
public interface IDirectoryStore
{
    /// <summary>
    /// Raised on any thread after a change. Caches must drop their entries for the given domain, or all entries if it
    /// is empty.
    /// </summary>
    event Action<string> Changed;

    /// <summary>Like <see cref="Changed"/>, but names a topic, which begins with "#", instead of all entries.</summary>
    event Action<string> Noticed
    {
        add => Changed += value;
        remove => Changed -= value;
    }

    ValueTask<TenantRecord?> FindTenantAsync(TenantId tenant, CancellationToken cancellationToken);

    ValueTask<DomainRecord?> FindDomainAsync(string domain, CancellationToken cancellationToken);

    ValueTask<AccountRecord?> FindAccountAsync(string localPart, string domain, CancellationToken cancellationToken);

    ValueTask<AliasRecord?> FindAliasAsync(string localPart, string domain, CancellationToken cancellationToken);

    /// <summary>
    /// Returns a page of at most <paramref name="limit"/> domains in name order. <paramref name="after"/> is the last
    /// name of the previous page.
    /// </summary>
    ValueTask<ImmutableArray<DomainRecord>> ListDomainsAsync(
        string? after, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Returns the first domain in name order that the host has added. Only if there is none, it returns the first that
    /// a tenant has added.
    /// </summary>
    async ValueTask<DomainRecord?> FindHostDomainAsync(CancellationToken cancellationToken) =>
        (await ListDomainsAsync(null, 1, cancellationToken)).FirstOrDefault();

    ValueTask<ImmutableArray<AccountRecord>> ListAccountsAsync(
        string domain, string? after, int limit, CancellationToken cancellationToken);

    ValueTask<ImmutableArray<AliasRecord>> ListAliasesAsync(
        string domain, string? after, int limit, CancellationToken cancellationToken);

    /// <summary>
    /// Creates the domain, its postmaster mailbox and, if needed, the tenant. The postmaster cannot log in until a
    /// password is set.
    /// </summary>
    Task<DirectoryChange> AddDomainAsync(string tenant, string domain, CancellationToken cancellationToken);

    /// <summary>
    /// Removes a domain. Returns Conflict if it has users other than the postmaster, unless
    /// <paramref name="withUsers"/> is true.
    /// </summary>
    Task<DirectoryChange> RemoveDomainAsync(string domain, bool withUsers, CancellationToken cancellationToken);

    /// <summary>
    /// Adds users with their mailboxes (INBOX, UIDVALIDITY) in one commit and returns how many were new. Existing users
    /// are left unchanged. It acts for the host, so a new user gets nothing from a removed one of the same address.
    /// </summary>
    Task<int> AddAccountsAsync(
        string domain, ImmutableArray<(string LocalPart, ScramKeys? Keys)> accounts,
        CancellationToken cancellationToken);

    /// <summary>
    /// Sets the SCRAM credentials. Returns Conflict if the account has app passwords with a different salt or iteration
    /// count.
    /// </summary>
    Task<DirectoryChange> SetKeysAsync(
        string localPart, string domain, ScramKeys keys, CancellationToken cancellationToken);

    /// <summary>
    /// Upgrades the stored credentials without changing the password. The new ones either also cover the password's
    /// normalized form (<see cref="ScramKeys.ServerKey"/>) or replace an imported hash. Returns NotFound if the
    /// password or state has changed since the record was read.
    /// </summary>
    Task<DirectoryChange> CompleteKeysAsync(
        AccountRecord account, ScramKeys keys, CancellationToken cancellationToken);

    Task<DirectoryChange> SetSuspendedAsync(
        string localPart, string domain, bool suspended, CancellationToken cancellationToken);

    /// <summary>Removes the user with the mailbox and its messages. The account id is never reused.</summary>
    Task<DirectoryChange> RemoveAccountAsync(string localPart, string domain, CancellationToken cancellationToken);

    Task<DirectoryChange> AddAliasAsync(
        string localPart, string domain, ImmutableArray<string> targets, CancellationToken cancellationToken);

    Task<DirectoryChange> RemoveAliasAsync(string localPart, string domain, CancellationToken cancellationToken);

    ValueTask<MailboxTotals?> TotalsAsync(MailboxId mailbox, CancellationToken cancellationToken);
}
