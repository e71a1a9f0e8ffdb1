using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Intake;
using MailCluster.Jmap.Records;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Sending;

/// <param name="DefaultName">The name until the user sets one.</param>
internal sealed record Identity(IdentityRow Row, string Email, string DefaultName)
{
    /// <summary>"email" is immutable, so a rename gives a new id. The settings stay.</summary>
    public string Id { get; } = "I" + Journal.Digest($"{Row.Name} {Email}");

    public bool IsAdded => Row.Name != Row.Address;

    /// <summary>An "email" such as *@example.org allows the whole domain (RFC 8621 §6).</summary>
    public bool Allows(string address) => DomainName.FoldAddress(Email) == DomainName.FoldAddress(
        Email is ['*', '@', ..] ? $"*@{address[(address.LastIndexOf('@') + 1)..]}" : address);
}

/// <summary>
/// Computes the identities of a mailbox. They only tell a client what to offer: <see cref="RecipientRoutes"/> decides
/// which addresses appear here, and decides again for each message.
/// </summary>
internal sealed class Identities(ISqlEngine engine, MailboxOwners owners, RecipientRoutes routes, IShareStore shares)
{
    private readonly SenderAddresses _addresses = new(engine, owners, routes, shares);

    public IdentityStore Store { get; } = new(engine);

    /// <summary>Returns the form for <see cref="IdentityRow.Address"/>.</summary>
    public static string Shorten(AccountRecord owner, string address) => address == owner.Address ? "@"
        : address.EndsWith($"@{owner.DomainName}", StringComparison.Ordinal) ? address[..^owner.DomainName.Length]
        : address;

    public async ValueTask<AccountRecord> OwnerOfAsync(MailboxId mailbox) =>
        await owners.FindAsync(mailbox) ?? throw new StoreUnavailableException("The user was just renamed or removed.");

    /// <inheritdoc cref="SenderAddresses.MayUseAsync"/>
    public ValueTask<bool> MayUseAsync(AccountRecord owner, string address) => _addresses.MayUseAsync(owner, address);

    /// <summary>The user's own address comes first, because clients take the first identity as the default.</summary>
    /// <param name="id">If set, the right to the other identities is not checked, and they are left out.</param>
    public async ValueTask<List<Identity>> ListAsync(MailboxId mailbox, string? id = null)
    {
        var owner = await OwnerOfAsync(mailbox);
        List<Identity> all = [Offer(owner, owner.Address)];
        if (all[0].Id == id)
        {
            return all;
        }

        var candidates = await _addresses.ListCandidatesAsync(owner);
        all.AddRange(candidates.Select(one => Offer(one.Named, one.Address)));
        var rows = await Store.ListAsync(mailbox);
        var offered = all.DistinctBy(static one => DomainName.FoldAddress(one.Email))
            .Select(one => one with { Row = rows.FirstOrDefault(row => row.Name == one.Row.Name, one.Row) });
        var added = rows.Where(static row => row.Name != row.Address).Select(row => new Identity(
            row, row.Address switch { "@" => owner.Address, [.., '@'] => row.Address + owner.DomainName, var a => a },
            ""));
        var wanted = offered.Concat(added).DistinctBy(static one => one.Id).Where(one => (id ?? one.Id) == one.Id)
            .ToList();
        return await _addresses.KeepUsableAsync(owner, wanted, static one => one.Email);

        Identity Offer(AccountRecord? named, string address) =>
            new(new(Shorten(owner, address), Shorten(owner, address), "{}"), address, named?.DisplayName ?? "");
    }

    /// <summary>The settings of withdrawn addresses are kept until their room is needed.</summary>
    public async ValueTask<bool> SaveAsync(MailboxId mailbox, IdentityRow row, List<Identity> usable)
    {
        if (await Store.SaveAsync(mailbox, row))
        {
            return true;
        }

        // Another request may have added a row since the caller's list, so it only tells whether to look.
        var names = (await Store.ListAsync(mailbox)).Select(static one => one.Name)
            .Except(usable.Select(static one => one.Row.Name)).ToList();
        if (names.Count == 0)
        {
            return false;
        }

        var current = await ListAsync(mailbox);
        await Store.DeleteAsync(mailbox, [.. names.Except(current.Select(static one => one.Row.Name))]);
        return await Store.SaveAsync(mailbox, row);
    }
}
