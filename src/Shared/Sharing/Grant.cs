namespace MailCluster.Shared.Sharing;

/// <summary>The numbers are stored.</summary>
internal enum ShareKind
{
    /// <summary>
    /// Membership of a shared mailbox. It covers all present and future folders and collections, and counts only while
    /// the account is a shared mailbox.
    /// </summary>
    Mailbox = 1,
    Folder = 2,
    Calendar = 3,
    AddressBook = 4,
}

/// <summary>The part of a mailbox that a grant covers.</summary>
/// <param name="Name">The name of the folder or collection; empty for the whole mailbox.</param>
internal readonly record struct SharedPart(ShareKind Kind, string Name)
{
    public static SharedPart Mailbox { get; } = new(ShareKind.Mailbox, "");

    public static SharedPart Folder(string name) => new(ShareKind.Folder, name);
}

/// <summary>A user, a group or all users of a tenant.</summary>
/// <param name="Value">
/// The stored form. It is the id of a user, -2 × the id of a group, or -2 × the id of a tenant - 1.
/// </param>
internal readonly record struct Grantee(long Value)
{
    /// <summary>The identifier of all users of the owner's tenant (RFC 4314 §2).</summary>
    public const string Anyone = "anyone";

    /// <summary>Precedes the name of a group in an identifier, as in Dovecot.</summary>
    public const char GroupMark = '$';

    public bool IsUser => Value > 0;

    public static Grantee Of(AccountId user) => new(user.Value);

    public static Grantee OfGroup(long group) => new(-2 * group);

    public static Grantee Of(TenantId tenant) => new((-2 * tenant.Value) - 1);

    /// <summary>Adds the owner's domain to an identifier that is only the local part of an address.</summary>
    public static string Complete(string identifier, string owner) =>
        identifier.Contains('@', StringComparison.Ordinal) || identifier.StartsWith(GroupMark)
        || identifier.Equals(Anyone, StringComparison.OrdinalIgnoreCase)
            ? identifier : identifier + owner[Math.Max(owner.LastIndexOf('@'), 0)..];
}

/// <summary>The rights that an owner has given to one grantee.</summary>
/// <param name="Identifier">The grantee's present name: an address, "$group" or "anyone".</param>
internal sealed record Grant(SharedPart Part, Grantee Grantee, string Identifier, AccessRights Rights);
