using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>The alias and the user that have one name. Either may be missing.</summary>
internal sealed record NameEntry(AliasRecord? Alias, AccountRecord? Account)
{
    public static readonly NameEntry Absent = new(null, null);

    public bool IsAbsent => Alias is null && Account is null;

    public MailboxId? ActiveMailbox => Account is { Suspended: false } ? Account.Id.Mailbox : null;

    /// <summary>
    /// The verdict for the account's mailbox, whether suspended or not. It is created once, so that resolving a
    /// known recipient allocates nothing.
    /// </summary>
    public RecipientVerdict? Mailbox { get; } =
        Account is null ? null : new RecipientVerdict.Local([Account.Id.Mailbox]);

    public static NameEntry Of(AddressName name, AliasRecord? alias, AccountRecord? account)
    {
        if (alias is not null && account is not null && alias.Domain != account.Domain)
        {
            // The Unicode and ASCII forms of the name were added as separate domains. The requested form wins.
            return DomainName.Fold(alias.DomainName) == name.Domain ? new(alias, null) : new(null, account);
        }

        return alias is null && account is null ? Absent : new(alias, account);
    }
}
