using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.Webmail;

/// <summary>The two ids under which webmail files a user's data. A match of either finds the data.</summary>
/// <param name="Person">The permanent ids of the user and the tenant. They survive a move to another cluster.</param>
/// <param name="Account">Names the account in this store. It survives a move of the domain to another tenant.</param>
internal sealed record WebmailIds(string Person, string Account);

/// <summary>When a user had an address, in Unix seconds. With it, webmail finds data that has no ids yet.</summary>
/// <param name="From">Null if it is unknown.</param>
/// <param name="Until">Null for the present address.</param>
internal sealed record AddressPeriod(string Address, long? From, long? Until);

/// <summary>
/// Gives webmail the ids of users, and confirms their erasure. A permanent id alone would not do, because a tenant can
/// import a user with the id of another tenant's user.
/// </summary>
internal sealed class WebmailOwners(WebmailStore store)
{
    private const int ProofBytes = 12;

    /// <summary>Returns null if the user has just been removed. The present address is the first.</summary>
    public async Task<(WebmailIds Ids, List<AddressPeriod> Addresses)?> FindAsync(
        AccountRecord user, CancellationToken cancel)
    {
        if (await store.FindOwnerAsync(user.Id, cancel) is not { } owner)
        {
            return null;
        }

        var added = owner.Added?.ToUnixTimeSeconds();
        List<AddressPeriod> periods = [new(user.Address, added, null)];
        foreach (var former in await ListFormerAddressesAsync(user, cancel))
        {
            if (former.Until < owner.Added)
            {
                break;
            }

            // Somebody else may have had the new address in the second of the rename.
            var renamed = former.Until.ToUnixTimeSeconds();
            periods[^1] = periods[^1] with { From = renamed + 1 };
            periods.Add(new(former.Address, added, renamed));
        }

        return (IdsOf(owner, await store.FindHistoryAsync(cancel)), periods);
    }

    /// <summary>
    /// Returns those whom this store has had and has erased. Ids from another store, or from before an accepted
    /// restore, are never confirmed, so webmail that reaches the wrong cluster deletes nothing.
    /// </summary>
    public async Task<WebmailIds[]> ListErasedAsync(IEnumerable<WebmailIds> asked, CancellationToken cancel)
    {
        if (await store.FindHistoryAsync(cancel) is not { } history)
        {
            return [];
        }

        WebmailOwner[] known = [.. asked.Select(ids => Parse(ids, history)).OfType<WebmailOwner>()];
        if (known is [])
        {
            return [];
        }

        var kept = await store.ListKeptAsync(known, cancel);
        return [.. known.Except(kept).Select(owner => IdsOf(owner, history))];
    }

    /// <summary>Merges the renames of the user and those of the user's domain, newest first.</summary>
    private async Task<List<FormerAddress>> ListFormerAddressesAsync(AccountRecord user, CancellationToken cancel)
    {
        List<FormerAddress> all = [.. await store.ListFormerAddressesAsync(user.Id, cancel)];
        var domain = user.DomainName;
        foreach (var name in await store.ListFormerNamesAsync(user.Domain, user.Tenant, cancel))
        {
            var later = all.TakeWhile(former => former.Until > name.Ended).Count();
            var address = later == 0 ? user.Address : all[later - 1].Address;
            if (AddressName.TryParse(address, out var parts) && parts.Domain == DomainName.Fold(domain))
            {
                all.Insert(later, new($"{parts.LocalPart}@{name.Name}", name.Ended));
            }

            domain = name.Name;
        }

        return all;
    }

    private static WebmailIds IdsOf(WebmailOwner owner, string? history)
    {
        var person = string.Create(CultureInfo.InvariantCulture, $"{owner.Person}-{owner.Tenant}");
        var account = owner.Account.ToString(CultureInfo.InvariantCulture);
        var proof = SHA256.HashData(Encoding.UTF8.GetBytes($"{history} {account}"));
        return new(person, $"{account}-{Convert.ToHexStringLower(proof, 0, ProofBytes)}");
    }

    private static WebmailOwner? Parse(WebmailIds ids, string history)
    {
        if (ids.Person.Split('-') is not [var person, var tenant])
        {
            return null;
        }

        var owner = new WebmailOwner(NumberOf(ids.Account.Split('-')[0]), NumberOf(person), NumberOf(tenant));
        return IdsOf(owner, history) == ids ? owner : null;
    }

    private static long NumberOf(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;
}
