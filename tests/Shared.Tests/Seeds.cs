namespace MailCluster.Shared.Tests;

internal static class Seeds
{
    /// <summary>Returns random bytes, mostly from the given alphabet.</summary>
    public static byte[] Octets(Random random, ReadOnlySpan<byte> alphabet, int max)
    {
        var octets = new byte[random.Next(max + 1)];
        for (var i = 0; i < octets.Length; i++)
        {
            octets[i] = random.Next(20) == 0 ? (byte)random.Next(256) : alphabet[random.Next(alphabet.Length)];
        }

        return octets;
    }
}
