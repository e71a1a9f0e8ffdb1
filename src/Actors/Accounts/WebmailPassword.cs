using System.Security.Cryptography;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// The form of a webmail session's password. It is recognized by that form, so it never costs a slow hash and is never
/// sent to a tenant's LDAP server.
/// </summary>
internal static class WebmailPassword
{
    private const string Prefix = "webmail-session-";
    private const int Digits = 64;

    public static string Create() => Prefix + RandomNumberGenerator.GetHexString(Digits, lowercase: true);

    public static bool HasForm(string password) =>
        password.Length == Prefix.Length + Digits && password.StartsWith(Prefix, StringComparison.Ordinal);
}
