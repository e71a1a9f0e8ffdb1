using System.Security.Cryptography;
using MailCluster.Remote.Signing;

namespace MailCluster.NodeHost;

/// <summary>
/// Supplies RSA keys of 2,048 bits in turn, because generating one takes a tenth of a second or more. They are
/// generated on first use, and kept beside the test program. Any <see cref="Count"/> successive keys differ.
/// </summary>
public static class ReadyRsaKeys
{
    private const int Count = 37;

    private static readonly string Folder =
        Path.Combine(Path.GetDirectoryName(typeof(ReadyRsaKeys).Assembly.Location)!, "rsa-keys");

    /// <summary>The nodes of a cluster begin with different keys.</summary>
    private static int s_taken = Environment.ProcessId;

    /// <summary>Makes the nodes of this process use these keys for DKIM.</summary>
    public static void UseForDkim() => SigningKeys.RsaSource = Next;

    public static RSA Create()
    {
        var key = RSA.Create();
        key.ImportPkcs8PrivateKey(Next(), out _);
        return key;
    }

    private static byte[] Next()
    {
        var file = Path.Combine(Folder, $"{Interlocked.Increment(ref s_taken) % Count}.der");
        if (!File.Exists(file))
        {
            using var key = RSA.Create(2048);
            var draft = Path.Combine(Directory.CreateDirectory(Folder).FullName, Path.GetRandomFileName());
            File.WriteAllBytes(draft, key.ExportPkcs8PrivateKey());
            File.Move(draft, file, overwrite: true);
        }

        return File.ReadAllBytes(file);
    }
}
