using System.Text;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Sasl;

/// <summary>Rules for user names and passwords that all SASL mechanisms share.</summary>
internal static class SaslText
{
    /// <summary>
    /// The maximum length of a name or password in bytes. RFC 4616 §2 requires at least 255. Longer input is rejected
    /// without being hashed.
    /// </summary>
    public const int OctetsMax = 1024;

    private static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>
    /// Decodes a name or password (1*SAFE in RFC 4616 §2). It must be 1 to <see cref="OctetsMax"/> bytes of valid UTF-8
    /// without control characters.
    /// </summary>
    public static bool TryDecode(ReadOnlySpan<byte> octets, out string text)
    {
        text = string.Empty;
        if (octets.Length is 0 or > OctetsMax || !System.Text.Unicode.Utf8.IsValid(octets))
        {
            return false;
        }

        text = Strict.GetString(octets);
        return !PasswordText.HasControl(text);
    }

    /// <summary>
    /// Checks that the authorization identity is empty or names the authenticated user (RFC 4616 §2, RFC 5802 §5.1).
    /// Any other name needs a delegation, which the driver has looked up for that name.
    /// </summary>
    public static bool MayActAs(string authorizationIdentity, string user, SaslIdentity identity) =>
        authorizationIdentity.Length == 0 || identity.Delegation is not null
        || authorizationIdentity == identity.MailboxName
        || string.Equals(authorizationIdentity, user, StringComparison.OrdinalIgnoreCase)
        || DomainName.FoldAddress(authorizationIdentity) == DomainName.FoldAddress(identity.Address);
}
