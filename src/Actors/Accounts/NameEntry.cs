using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;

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
}
