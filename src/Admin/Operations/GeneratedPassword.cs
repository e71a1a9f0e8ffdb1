using System.Security.Cryptography;

namespace MailCluster.Frontend.Admin;

internal static class GeneratedPassword
{
    /// <summary>Without characters that look alike; 20 of 56 are 116 bits.</summary>
    private const string Characters = "abcdefghijkmnpqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";

    private const int Length = 20;

    public static string Make() => RandomNumberGenerator.GetString(Characters, Length);
}
