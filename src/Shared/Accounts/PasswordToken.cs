using System.Buffers.Text;
using System.Text;

namespace MailCluster.Shared.Accounts;

/// <summary>An address and an app password as one Bearer token, for JMAP libraries that cannot send Basic.</summary>
internal static class PasswordToken
{
    private const string Prefix = "mcapp_";

    public static string Write(string address, string password) =>
        Prefix + Base64Url.EncodeToString(Encoding.UTF8.GetBytes($"{address}:{password}"));

    /// <summary>
    /// Returns the credentials in the form of Basic, or null for another kind of token. They are empty for a damaged
    /// token, which must not be shown to a login provider either.
    /// </summary>
    public static byte[]? Read(string? token) =>
        token?.StartsWith(Prefix, StringComparison.Ordinal) != true ? null
        : Base64Url.IsValid(token.AsSpan(Prefix.Length)) ? Base64Url.DecodeFromChars(token.AsSpan(Prefix.Length)) : [];
}
