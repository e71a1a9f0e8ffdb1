using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Translations;

namespace MailCluster.Actors.Scheduling;

/// <summary>Finds the aliases that name an address as a target.</summary>
internal interface IAliasLookup
{
    ValueTask<ImmutableArray<string>> ListAsync(TenantId tenant, string target, CancellationToken cancellationToken);
}

/// <summary>
/// Maps calendar user addresses to mailboxes. A user's addresses are the login and the aliases that lead to no other
/// mailbox. All methods throw <see cref="StoreUnavailableException"/>.
/// </summary>
internal sealed class CalendarUsers(
    AccountDirectory directory, MailboxQuotas mailboxes, IAliasLookup aliases, SystemMail mail)
{
    /// <summary>Returns CALDAV:calendar-user-address-set, without "mailto:" and with the login first.</summary>
    public async ValueTask<List<string>> ListAddressesAsync(SaslIdentity user)
    {
        List<string> addresses = [user.Address];
        foreach (var alias in await aliases.ListAsync(user.Tenant, user.Address, CancellationToken.None))
        {
            if (!alias.Equals(user.Address, StringComparison.OrdinalIgnoreCase)
                && await OwnerOfAsync(alias) == user.Account.Mailbox)
            {
                addresses.Add(alias);
            }
        }

        return addresses;
    }

    /// <summary>Returns the user's full name, or null.</summary>
    public async ValueTask<string?> NameOfAsync(SaslIdentity user) =>
        (await directory.FindLoginAsync(user.Address, CancellationToken.None))?.DisplayName;

    public async ValueTask<Language> LanguageOfAsync(SaslIdentity user) =>
        mail.LanguageOf(await directory.FindLoginAsync(user.Address, CancellationToken.None));

    /// <summary>Returns null if the mailbox has been removed.</summary>
    public async ValueTask<SaslIdentity?> FindAsync(MailboxId mailbox) =>
        await mailboxes.FindAsync(mailbox, CancellationToken.None) is { Address: var address }
        && await directory.FindLoginAsync(address, CancellationToken.None) is { } account
        && account.Id.Mailbox == mailbox
            ? new(account.Id, account.Tenant, address) : null;

    /// <summary>Returns the mailbox of the one user whom an address names, or null.</summary>
    public async ValueTask<MailboxId?> OwnerOfAsync(string address)
    {
        if (!await IsHostedAsync(address))
        {
            return null;
        }

        return await directory.FindLoginAsync(address, CancellationToken.None) is { } account ? account.Id.Mailbox
            : await MailboxesOfAsync(address) is [var only] ? only : null;
    }

    /// <summary>Like <see cref="OwnerOfAsync"/>, but returns null for the users of other tenants.</summary>
    public async ValueTask<MailboxId?> ColleagueAsync(string address, TenantId tenant) =>
        await OwnerOfAsync(address) is { } mailbox && (await FindAsync(mailbox))?.Tenant == tenant ? mailbox : null;

    /// <summary>Returns those of the addresses that belong to the mailbox.</summary>
    public async ValueTask<HashSet<string>> OwnedAsync(MailboxId mailbox, IEnumerable<string> addresses)
    {
        var owned = new HashSet<string>();
        foreach (var address in addresses)
        {
            if (await OwnerOfAsync(address) == mailbox)
            {
                owned.Add(address);
            }
        }

        return owned;
    }

    /// <summary>Returns the local mailboxes that receive the mail for an address.</summary>
    public async ValueTask<ImmutableArray<MailboxId>> MailboxesOfAsync(string address) =>
        RecipientRoutes.PathOf(address) is not { } path ? []
        : await directory.ResolveAsync(path.LocalPart, path.Domain, CancellationToken.None) switch
        {
            RecipientVerdict.Local local => local.Mailboxes,
            RecipientVerdict.Unavailable => throw new StoreUnavailableException("An address could not be resolved."),
            _ => [],
        };

    private async ValueTask<bool> IsHostedAsync(string address) =>
        RecipientRoutes.PathOf(address) is { Domain: { Length: > 0 and <= 255 } domain } && !address.Any(char.IsControl)
        && await directory.IsOursAsync(domain, CancellationToken.None);
}
