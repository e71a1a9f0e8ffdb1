using System.Security.Cryptography;
using System.Text;
using MailCluster.Remote.Signing;
using Xunit;

namespace MailCluster.Frontend.Tests.Outbound.Dkim;

public sealed class DkimKeyTextTests
{
    // The example key of RFC 8463 Appendix A.
    public const string Seed = "nWGxne/9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2A=";
    public const string Public = "11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo=";

    private static readonly RSA Rsa = RSA.Create(1024);

    [Fact]
    public void An_rsa_key_is_read_in_every_saved_form()
    {
        var (pkcs1, pkcs8) = (Rsa.ExportRSAPrivateKeyPem(), Rsa.ExportPkcs8PrivateKeyPem());
        string[] texts =
        [
            pkcs1, pkcs8, pkcs1.ReplaceLineEndings("\r\n"), pkcs8.ReplaceLineEndings(" "),
            $"Bag Attributes\n{Rsa.ExportSubjectPublicKeyInfoPem()}\n{pkcs8}\n",
            $"\"{pkcs8.ReplaceLineEndings("\\r\\n").Replace("/", "\\/", StringComparison.Ordinal)}\"",
            Convert.ToBase64String(Encoding.ASCII.GetBytes(pkcs8)), Convert.ToBase64String(Rsa.ExportRSAPrivateKey()),
        ];
        byte[][] files =
        [
            Rsa.ExportPkcs8PrivateKey(), Rsa.ExportRSAPrivateKey(),
            .. from text in texts
               from encoding in (Encoding[])[Encoding.ASCII, Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode]
               select (byte[])[.. encoding.GetPreamble(), .. encoding.GetBytes(text)],
        ];

        Assert.All(files, file => Assert.Equal(
            $"v=DKIM1; k=rsa; p={Convert.ToBase64String(Rsa.ExportSubjectPublicKeyInfo())}", RecordOf(file)));
    }

    [Fact]
    public void An_ed25519_key_is_read_in_every_saved_form()
    {
        byte[] pair = [.. Convert.FromBase64String(Seed), .. Convert.FromBase64String(Public)];
        byte[] pkcs8 = [.. Convert.FromHexString("302e020100300506032b657004220420"), .. pair[..32]];
        string[] texts = [$"{Seed}\n", Convert.ToBase64String(pair), PemEncoding.WriteString("PRIVATE KEY", pkcs8)];

        Assert.All(
            texts.Select(Encoding.ASCII.GetBytes).Concat([pair, pkcs8]),
            file => Assert.Equal($"v=DKIM1; k=ed25519; p={Public}", RecordOf(file)));
    }

    [Fact]
    public void An_unsupported_key_is_refused_with_its_cause()
    {
        using var curve = ECDsa.Create();
        using var small = RSA.Create(512);
        var pem = Rsa.ExportPkcs8PrivateKeyPem();
        var encryption = new PbeParameters(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1);
        (string Text, string Cause)[] cases =
        [
            (" \n", "empty"), (Rsa.ExportSubjectPublicKeyInfoPem(), "public key"),
            (Convert.ToBase64String(Rsa.ExportSubjectPublicKeyInfo()), "public key"),
            ($"mail._domainkey IN TXT ( \"v=DKIM1; k=ed25519; p={Public}\" )", "DNS record"),
            (Rsa.ExportEncryptedPkcs8PrivateKeyPem("word", encryption), "passphrase"),
            ($"{pem}\n{pem}", "more than one"),
            (pem[..400], "incomplete"), (curve.ExportPkcs8PrivateKeyPem(), "neither"),
            (curve.ExportECPrivateKeyPem(), "neither"), (small.ExportRSAPrivateKeyPem(), "1024 to 4096"),
            (new string('A', 100_000), "too large"),
        ];

        Assert.All(cases, one =>
        {
            Assert.Null(DkimKeyText.Parse(one.Text, out var problem));
            Assert.Contains(one.Cause, problem, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void A_key_with_a_changed_byte_is_refused_or_still_signs_correctly()
    {
        var der = Rsa.ExportPkcs8PrivateKey();
        foreach (var index in Enumerable.Range(0, der.Length).Where(static index => index < 40 || index % 23 == 0))
        {
            byte[] changed = [.. der];
            changed[index] ^= 0x11;
            if (DkimKeyText.Parse(Convert.ToBase64String(changed), out _) is { } key)
            {
                using var imported = RSA.Create();
                imported.ImportPkcs8PrivateKey(key.PrivateKey, out _);
                Assert.Equal(Sign(Rsa), Sign(imported));
            }
        }
    }

    private static byte[] Sign(RSA key) => key.SignData("text"u8, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);

    private static string RecordOf(byte[] file) =>
        DkimKeyText.Parse(DkimKeyText.OfFile(file), out var problem) is { } key
            ? SigningKeys.RecordText(new("example.test", "mail", key.Algorithm, key.PrivateKey, default, false))
            : problem;
}
