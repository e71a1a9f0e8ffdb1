using MailCluster.Actors.Accounts;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>An address that may get a person's links, and the one mailbox or remote recipient behind it.</summary>
internal sealed record LinkTarget(RecoveryAddress Address, RecipientVerdict.Local Route);

/// <summary>Decides who can get a link, and where. The rules apply again when the link is used.</summary>
internal sealed class LinkRules(
    CallerDirectory lookup, AdministratorStore administrators, AccountDirectory directory, RecipientRoutes routes,
    Invitations invitations)
{
    public static readonly Refusal Expired = new(
        RefusalKind.NotFound, "This link is no longer valid", "It has expired or was used. Please request a new one.");

    public static readonly Refusal NoAddress =
        Refusal.Conflict("There is no recovery address", "No recovery address has been confirmed.");

    public Refusal? RequireService() => invitations.RequireConsole();

    /// <summary>Finds the caller's own login, or one that the caller manages with these permissions.</summary>
    public GuardedLookup<Invitee> Person(
        Caller caller, LoginName who, Permission forUser, Permission forAdministrator, CancellationToken cancel)
    {
        var isOwn = caller.LoginId is not null && who == LoginName.Of(caller);
        return who.IsAdministrator
            ? new(isOwn ? null : caller.Require(forAdministrator), "administrator", who.Name, async () =>
                !who.Name.Contains('\0') && await administrators.FindAsync(who.Name, cancel) is { } row
                && caller.Manages(row.Tenant) ? new Invitee(null, row) : null)
            : new(caller.Require(forUser), "user", who.Name, async () =>
                await lookup.FindUserAsync(caller, who.Name, cancel) is { } user ? new Invitee(user) : null);
    }

    /// <summary>Refuses a person who cannot choose a password through a mailed link.</summary>
    public Refusal? RequirePassword(Invitee person) => person.Tenant is null
        ? Refusal.Forbidden("The staff of the host cannot get links by mail.")
        : RequireService() ?? Impossible(ObstacleOf(person));

    private static string? ObstacleOf(Invitee person) => person switch
    {
        { User.RequiresProvider: true } => "Your organization requires single sign-on.",
        { User: { } user } when AccessOperations.ObstacleOf(Caller.Host, user) is { } obstacle => obstacle,
        { User.HasNoLogin: true } or { Administrator.CanLogIn: false } => "This account cannot log in now.",
        _ => null,
    };

    /// <summary>Refuses a person who cannot have a recovery address.</summary>
    public Refusal? RequireRecovery(Invitee person, RecoveryState state) => RequirePassword(person)
        ?? Impossible(state.IsForbidden ? "Your organization does not allow recovery addresses." : null);

    /// <summary>Checks that an address which was accepted earlier still leads to the same person.</summary>
    public async Task<Outcome<LinkTarget>> ResolveAsync(
        Invitee person, RecoveryAddress? known, CancellationToken cancellationToken)
    {
        var found = known is null ? NoAddress : await ResolveAsync(person, known.Address, cancellationToken);
        if (known is not null && found.Value is { Route.Elsewhere: [{ FollowsMx: true }] } target)
        {
            // Somebody has ordered the domain here since, or its customer has left with the same mailbox.
            var hosted = await directory.FindOwnerAsync(known.Address, cancellationToken);
            if (known.Holder == 0 || known.Holder == hosted?.PermanentId)
            {
                return target with { Address = known };
            }
        }

        return found.IsRefused || found.Value.Address == known ? found
            : Invalid("The address has changed hands since it was confirmed.");
    }

    /// <summary>A link for a hosted address goes into its user's mailbox, and is not forwarded.</summary>
    public async Task<Outcome<LinkTarget>> ResolveAsync(
        Invitee person, string address, CancellationToken cancellationToken)
    {
        if (!MailAddressText.TrySplitNew(address, mayBeCatchAll: false, out _, out var domain, out _)
            || !domain.Contains('.'))
        {
            return Invalid("Enter one address, such as name@example.com.");
        }

        // The mail is queued under no tenant, so that it leaves as the host's own does.
        var verdict = await routes.AnywhereAsync(address, default, cancellationToken);
        if (verdict is RecipientVerdict.Unavailable)
        {
            throw new StoreUnavailableException("The recipient could not be looked up.");
        }

        var followsMx = verdict is RecipientVerdict.Local { Elsewhere: [{ BypassesTenant: true }] };
        if (followsMx && !await IsReadByStaffAsync(person, address, cancellationToken))
        {
            // A colleague's mailbox gets the links if the MX is a gateway, and after the MX has changed. Another tenant
            // may have ordered a domain that it does not own, so its mailbox never becomes the holder.
            var hosted = await directory.FindOwnerAsync(address, cancellationToken);
            var colleague = hosted?.Tenant == person.Tenant ? hosted : null;
            return new LinkTarget(new(address, colleague?.PermanentId ?? 0), (RecipientVerdict.Local)verdict);
        }

        if (!await directory.IsOursAsync(domain, cancellationToken))
        {
            return verdict is RecipientVerdict.Local { Mailboxes: [] } remote ? new LinkTarget(new(address, 0), remote)
                : Invalid("This server cannot send mail to that address.");
        }

        // A help desk can set the password of a hosted mailbox, and would gain these rights through it.
        if (person.User is not { IsMaster: false } user)
        {
            return Invalid("Administrators and users with a master login need an address at another provider.");
        }

        var holder = await directory.FindOwnerAsync(address, cancellationToken);
        if (holder?.Id == user.Id || (verdict is RecipientVerdict.Local to && to.Mailboxes.Contains(user.Id.Mailbox)))
        {
            return Invalid("This address leads to the same mailbox. Use another one.");
        }

        return holder is { MayGetLinks: true } && verdict is RecipientVerdict.Local
            ? new LinkTarget(new(address, holder.PermanentId), new([holder.Id.Mailbox]))
            : Invalid("This address does not lead to the mailbox of one person.");
    }

    /// <summary>An MX elsewhere may be a gateway, which returns the link to a mailbox of the person's tenant.</summary>
    private async Task<bool> IsReadByStaffAsync(Invitee person, string address, CancellationToken cancellationToken)
    {
        var owner = await routes.TenantOfAsync(address, cancellationToken);
        if (person.User is { IsMaster: false } || owner != person.Tenant)
        {
            return false;
        }

        var here = await routes.HereAsync(address, owner, null, cancellationToken);
        return here is RecipientVerdict.Local { Mailboxes.IsEmpty: false };
    }

    private static Refusal Invalid(string detail) => Refusal.Invalid("The address", detail);

    private static Refusal? Impossible(string? detail) =>
        detail is null ? null : Refusal.Conflict("No link can be sent", detail);
}
