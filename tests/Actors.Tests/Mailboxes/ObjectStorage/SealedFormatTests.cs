using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Secrets;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ObjectStorage;

public sealed class SealedFormatTests
{
    private static readonly byte[] Message = Encoding.ASCII.GetBytes(
        "Subject: golden\r\n\r\n" + string.Concat(Enumerable.Repeat("QUJDREVGR0hJSktMTU5PUFFSU1RVVldY\r\n", 600)));

    /// <summary>Stored bodies must open in every later version.</summary>
    [Fact]
    public void A_body_that_version_0_6_sealed_opens()
    {
        var body = SealedBody.Open(7, Convert.FromBase64String(
            "ASBS1Z91DAcYVNyBw0AvukNDC3c0mWOuNHDXe/WNt7cdMMNPAAAAAAAAAEAAAGEAAAASInvarlDu0FkS43mJlSIPfYUcwdEELFvF"
            + "UIqmStyzzaczCO6aOwdTvGP6ZatD58VwVDT7j5GHiVDglRb5XWLc+Y4t6El3t8H0ewKLkqlhdwgyBa6bN70Dyz1GB3us2SoEZeqM"
            + "KMUcTq5K"),
            new PlainKeys());
        var rest = new MemoryStream();
        body.ReadFrames(new MemoryStream(Convert.FromBase64String(
            "I+L7C3MXlA+rvDEYTUXt6UH2UOrO6u8Q/8LM6DD2nE6PUpuJd8lF7sHzKNqJCmk8uIg1fx6Xbv7wjv94rc5i9FdZvB/F0Ye6kqF6"
            + "jTYkBsbj1dRTztHe2YjaN74Qwsm78A==")),
            rest);

        Assert.Equal(Message, (byte[])[.. body.Inline, .. rest.ToArray()]);
    }

    [Fact]
    public void A_modified_truncated_or_misassigned_descriptor_does_not_open()
    {
        var descriptor = SealedBody.SealWhole(7, Message, new PlainKeys());

        Assert.Equal(Message, SealedBody.Open(7, descriptor, new PlainKeys()).Inline);
        Assert.ThrowsAny<CryptographicException>(() => SealedBody.Open(8, descriptor, new PlainKeys()));
        for (var at = 0; at < descriptor.Length; at++)
        {
            byte[] changed = [.. descriptor[..at], (byte)(descriptor[at] ^ 0x80), .. descriptor[(at + 1)..]];
            Assert.ThrowsAny<CryptographicException>(() => SealedBody.Open(7, changed, new PlainKeys()));
            Assert.ThrowsAny<CryptographicException>(
                () => SealedBody.Open(7, descriptor.AsSpan(0, at), new PlainKeys()));
        }
    }

    [Fact]
    public void The_key_of_a_body_is_not_encrypted_with_the_data_key_itself()
    {
        var (secrets, dataKey) = (new SecretProtector(), DataKey.Generate());
        secrets.Use(dataKey, encrypts: true);
        var (keys, key) = (new BodyKeys(secrets), RandomNumberGenerator.GetBytes(FrameCipher.KeyOctets));
        var wrapped = keys.Wrap(key);
        var (prefix, box) = (wrapped[..dataKey.Prefix.Length], wrapped[^(12 + key.Length + 16)..]);

        Assert.Equal(key, keys.Unwrap(wrapped));
        Assert.ThrowsAny<CryptographicException>(
            () => dataKey.Decrypt(new("body", "head", "") { AfterDiscard = "" }, [.. prefix, .. box]));
        Assert.All(
            Enumerable.Range(0, wrapped.Length),
            length => Assert.ThrowsAny<CryptographicException>(() => keys.Unwrap(wrapped.AsSpan(0, length))));
    }

    [Fact]
    public void Cut_and_damaged_base64_comes_back_byte_for_byte()
    {
        var seed = TestSeed.Get();
        var (random, odd, shorter) = (new Random(seed), "\r\n= \t\0A+/-\u00e4"u8.ToArray(), 0);
        for (var round = 0; round < 5000; round++)
        {
            var piece = Message.AsSpan(random.Next(100), random.Next(2000)).ToArray();
            for (var changes = piece.Length == 0 ? 0 : random.Next(6); changes > 0; changes--)
            {
                piece[random.Next(piece.Length)] = odd[random.Next(odd.Length)];
            }

            var (folded, back) = (new byte[Base64Runs.FoldedMax(piece.Length)], new byte[piece.Length]);
            var octets = Base64Runs.Fold(piece, folded);
            shorter += octets < piece.Length ? 1 : 0;
            Assert.True(
                Base64Runs.Unfold(folded.AsSpan(0, octets), back) == back.Length && back.SequenceEqual(piece),
                $"MAILCLUSTER_SEED={seed}");
        }

        Assert.InRange(shorter, 2500, 5000);
    }

    [Theory]
    [InlineData("aws_access_key_id = key\naws_secret_access_key = a/b+c=\n", "utf-8")]
    [InlineData(
        "[old]\r\naws_access_key_id=x\r\n[default]\r\naws_access_key_id=key\r\naws_secret_access_key=a/b+c=", "utf-16")]
    [InlineData("# mail\nexport AWS_ACCESS_KEY_ID=\"key\"\nexport AWS_SECRET_ACCESS_KEY='a/b+c=' # new\n", "utf-8")]
    [InlineData("[mail]\rAWS_ACCESS_KEY_ID: key \rAWS_SECRET_ACCESS_KEY:\ta/b+c=", "utf-16BE")]
    public void Credential_files_are_read_in_common_formats(string text, string encoding)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, text, Encoding.GetEncoding(encoding));
            var credentials = new S3Credentials(file);
            Assert.Equal("key", credentials.GetCredentials().AccessKey);
            Assert.Equal("a/b+c=", credentials.GetCredentials().SecretKey);

            File.WriteAllText(file, "aws_access_key_id = next\naws_secret_access_key = s\n");
            File.SetLastWriteTimeUtc(file, DateTime.UnixEpoch);
            Assert.Equal("next", credentials.GetCredentials().AccessKey);

            File.WriteAllText(file, "key\nsecret\n");
            Assert.Contains(
                "needs the lines", Assert.Throws<ObjectStoreException>(() => new S3Credentials(file)).Message,
                StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private sealed class PlainKeys : IKeyWrapper
    {
        public byte[] Wrap(ReadOnlySpan<byte> key) => key.ToArray();

        public byte[] Unwrap(ReadOnlySpan<byte> wrapped) =>
            wrapped.Length == FrameCipher.KeyOctets ? wrapped.ToArray() : throw new CryptographicException();
    }
}
