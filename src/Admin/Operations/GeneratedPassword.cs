using System.Security.Cryptography;

namespace MailCluster.Admin.Operations;

internal static class GeneratedPassword
{
    /// <summary>Omits characters that look alike. 20 of these 56 characters give 116 bits.</summary>
    private const string Characters = "abcdefghijkmnpqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";

    private const int Length = 20;

    public static string Make() => RandomNumberGenerator.GetString(Characters, Length);
}
