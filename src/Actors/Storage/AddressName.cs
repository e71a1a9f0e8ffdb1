using MailCluster.Shared.Text;

namespace MailCluster.Actors.Storage;

/// <summary>
/// An address normalized for comparison. The domain is folded by <see cref="DomainName.Fold"/>, and the local part is
/// in invariant lower case. RFC 5321 §2.4 allows case-sensitive local parts, but users expect Alice and alice to be the
/// same.
/// </summary>
internal readonly record struct AddressName(string LocalPart, string Domain)
{
    public const string Postmaster = "postmaster";

    public const string Abuse = "abuse";

    /// <summary>
    /// The maximum length of a user or alias name (RFC 5321 §4.5.3.1.1). It counts characters, so it is never stricter
    /// than the RFC.
    /// </summary>
    private const int OwnLocalPartMax = 64;

    /// <summary>
    /// The maximum length of a recipient's local part. It is larger because VERP bounce addresses contain a whole
    /// address in their tag.
    /// </summary>
    private const int LocalPartMax = 1024;

    /// <summary>RFC 5321 §4.5.3.1.2.</summary>
    private const int DomainMax = 255;

    public bool IsPostmaster => LocalPart == Postmaster;

    /// <summary>
    /// True if the name is too long for any user or alias. Such a name is neither looked up nor cached.
    /// </summary>
    public bool IsNobodys => LocalPart.Length > OwnLocalPartMax;

    /// <summary>
    /// Normalizes an address. Returns false if a part is empty or too long, or if the domain is an address literal.
    /// </summary>
    public static bool TryFold(string localPart, string domain, out AddressName name)
    {
        name = default;
        if (localPart.Length is 0 or > LocalPartMax || domain.Length is 0 or > DomainMax || domain[0] == '[')
        {
            return false;
        }

        name = new AddressName(localPart.ToLowerInvariant(), DomainName.Fold(domain));
        return true;
    }

    /// <summary>Splits the address at the last "@", because a quoted local part may contain others.</summary>
    public static bool TryParse(string address, out AddressName name)
    {
        var at = address.LastIndexOf('@');
        if (at < 0)
        {
            name = default;
            return false;
        }

        return TryFold(address[..at], address[(at + 1)..], out name);
    }

    /// <summary>Turns user+tag into user. Returns false if there is no tag or nothing precedes it.</summary>
    public bool TryWithoutTag(out AddressName name)
    {
        var plus = LocalPart.IndexOf('+', StringComparison.Ordinal);
        name = plus > 0 ? this with { LocalPart = LocalPart[..plus] } : default;
        return plus > 0;
    }

    public AddressName CatchAll => this with { LocalPart = AliasRecord.CatchAll };

    public override string ToString() => $"{LocalPart}@{Domain}";
}
