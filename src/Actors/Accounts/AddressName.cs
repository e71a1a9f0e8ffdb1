using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// An address as it is compared: the domain as <see cref="DomainName.Fold"/> gives it, the local part in invariant
/// lower case (a hoster's users do not tell Alice from alice, though RFC 5321 §2.4 would let them).
/// </summary>
internal readonly record struct AddressName(string LocalPart, string Domain)
{
    public const string Postmaster = "postmaster";

    /// <summary>
    /// Longest name of a user or alias (RFC 5321 §4.5.3.1.1). In characters, so never stricter than the clause.
    /// </summary>
    private const int OwnLocalPartMax = 64;

    /// <summary>Longest local part of a recipient: bounce addresses (VERP) have whole addresses in their tag.</summary>
    private const int LocalPartMax = 1024;

    /// <summary>RFC 5321 §4.5.3.1.2.</summary>
    private const int DomainMax = 255;

    public bool IsPostmaster => LocalPart == Postmaster;

    /// <summary>No user and no alias can have the name: it is not looked up and takes no room in a cache.</summary>
    public bool IsNobodys => LocalPart.Length > OwnLocalPartMax;

    /// <summary>False for what is no name in a domain.</summary>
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

    /// <summary>Splits at the last "@": a quoted local part may hold others.</summary>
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

    /// <summary>user+tag → user. False when there is no tag, or nothing before it.</summary>
    public bool TryWithoutTag(out AddressName name)
    {
        var plus = LocalPart.IndexOf('+', StringComparison.Ordinal);
        name = plus > 0 ? this with { LocalPart = LocalPart[..plus] } : default;
        return plus > 0;
    }

    public AddressName CatchAll => this with { LocalPart = AliasRecord.CatchAll };

    public override string ToString() => $"{LocalPart}@{Domain}";
}
