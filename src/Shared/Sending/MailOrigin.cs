using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Sending;

/// <summary>Who handed a message in. The numbers are stored.</summary>
internal enum OriginKind
{
    /// <summary>A client that has neither logged in nor is listed in RelayFrom.</summary>
    Outsider = 0,

    /// <summary>A user who has logged in, or the calendar of one.</summary>
    User = 1,

    /// <summary>A client in RelayFrom, which answers as the host.</summary>
    Host = 2,

    /// <summary>This server, with an automatic reply or a notification that a user's settings cause.</summary>
    Reply = 3,

    /// <summary>This server, with a bounce or another DSN.</summary>
    Report = 4,

    /// <summary>This server, with a notice about a sending limit. A notice stays in its mailbox.</summary>
    Notice = 5,

    /// <summary>This server, with an invitation or mail for a recovery address. No script or relay sees it.</summary>
    Account = 6,
}

/// <summary>The evidence for one sender address of a message. The numbers are stored.</summary>
internal enum AddressProof
{
    /// <summary>The address was not checked, or the checks gave no result.</summary>
    None = 0,

    /// <summary>
    /// For the sender, SPF gave fail or softfail, and no DKIM signature proves the domain. For the author, the message
    /// fails DMARC, and was accepted only because the recipient's gateway has passed it on.
    /// </summary>
    Failed = 1,
    Spf = 2,
    Dkim = 3,

    /// <summary>The address belongs to the user who logged in, or the user has a grant for it.</summary>
    Login = 4,

    /// <summary>The address comes from a client in RelayFrom, from a milter or from this server.</summary>
    Host = 5,
}

/// <summary>
/// Says where a message came from. It is decided once, when the message is accepted or generated, and is stored with
/// each spool row. It is never read from a header (invariant I12).
/// </summary>
/// <param name="Tenant">The tenant of <paramref name="User"/>, or the tenant that causes a DSN. Otherwise 0.</param>
/// <param name="User">The user who submitted the message, or whose settings caused it. Otherwise 0.</param>
/// <param name="Sender">The evidence for the envelope sender.</param>
/// <param name="Author">The evidence for all addresses in From.</param>
internal sealed record MailOrigin(
    OriginKind Kind, TenantId Tenant, AccountId User, AddressProof Sender, AddressProof Author)
{
    /// <summary>An outsider whose addresses were not checked.</summary>
    public static readonly MailOrigin Unchecked = Outsider(AddressProof.None, AddressProof.None);

    public static readonly MailOrigin Host =
        new(OriginKind.Host, default, default, AddressProof.Host, AddressProof.Host);

    /// <summary>The other mailbox for which <see cref="User"/> acts as a member or a calendar's writer, or 0.</summary>
    public AccountId Mailbox { get; init; }

    /// <summary>The other users who have set up an automatic message in the mailbox of <see cref="User"/>.</summary>
    public ImmutableArray<AccountId> Persons
    {
        get => field.IsDefault ? [] : field;
        init => field = value.IsEmpty ? default : value;
    }

    public bool OwnsSender => Sender is AddressProof.Login or AddressProof.Host;

    public bool OwnsAuthor => Author is AddressProof.Login or AddressProof.Host;

    /// <summary>False if a forward would lend this host's name to a message that may be forged.</summary>
    public bool MayBeForwarded => Author != AddressProof.Failed;

    /// <summary>False if a reply or a DSN would probably reach somebody who has not sent the message.</summary>
    public bool MayBeAnswered => Sender != AddressProof.Failed;

    public static MailOrigin Outsider(AddressProof sender, AddressProof author) =>
        new(OriginKind.Outsider, default, default, sender, author);

    public static MailOrigin Of(SaslIdentity user, AddressProof sender, AddressProof author) =>
        new(OriginKind.User, user.Tenant, user.Account, sender, author)
        {
            Mailbox = user.Delegation?.Account ?? default,
        };

    /// <summary>Returns this origin for mail that its user sends in the name of the mailbox.</summary>
    public MailOrigin In(AccountId mailbox) => mailbox == User ? this : this with { Mailbox = mailbox };

    /// <summary>Returns the origin of mail that this server writes. It has the null sender.</summary>
    public static MailOrigin Generated(OriginKind kind, TenantId tenant, AccountId user) =>
        new(kind, tenant, user, AddressProof.Host, AddressProof.Host);

    /// <summary>
    /// Returns the origin of a copy whose header a script of this tenant has edited. The author no longer vouches for
    /// it, unless the author is a user of the same tenant and From is unchanged.
    /// </summary>
    public MailOrigin EditedBy(TenantId tenant, bool isAuthorChanged) =>
        !MayBeForwarded || (Kind == OriginKind.User && Tenant == tenant && !isAuthorChanged)
            ? this : this with { Author = AddressProof.None };
}
