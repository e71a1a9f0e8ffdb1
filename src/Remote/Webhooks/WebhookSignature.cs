using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Remote.Webhooks;

/// <summary>The symmetric signatures of Standard Webhooks 1.0 (standardwebhooks.com).</summary>
internal static class WebhookSignature
{
    public static byte[] NewSecret() => RandomNumberGenerator.GetBytes(32);

    public static string TextOf(byte[] secret) => "whsec_" + Convert.ToBase64String(secret);

    /// <summary>Returns the value of "webhook-signature", which has one signature for each secret.</summary>
    public static string Of(IEnumerable<byte[]> secrets, string id, string timestamp, byte[] body)
    {
        byte[] signed = [.. Encoding.ASCII.GetBytes($"{id}.{timestamp}."), .. body];
        return string.Join(
            ' ', secrets.Select(key => "v1," + Convert.ToBase64String(HMACSHA256.HashData(key, signed))));
    }
}
