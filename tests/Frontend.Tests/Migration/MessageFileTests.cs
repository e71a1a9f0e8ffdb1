using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using K4os.Compression.LZ4;
using MailCluster.Import;
using SharpCompress.Compressors.BZip2;
using SharpCompress.Compressors.ZStandard;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

public sealed class MessageFileTests : IDisposable
{
    /// <summary>A message that is larger than one block in Dovecot's LZ4 format.</summary>
    private static readonly string Letter =
        $"Subject: x\n\n{string.Concat(Enumerable.Range(0, 20_000).Select(line => $"line {line}\n"))}";

    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    public static TheoryData<string> Packings => ["gzip", "bzip2", "zstd", "lz4"];

    [Theory]
    [MemberData(nameof(Packings))]
    public void A_compressed_message_is_imported_unchanged(string packing)
    {
        File.WriteAllBytes(_file, Pack(packing, Letter));

        Assert.Equal(Letter.ReplaceLineEndings("\r\n"), Read());
    }

    [Theory]
    [MemberData(nameof(Packings))]
    public void A_truncated_or_damaged_compressed_message_is_refused(string packing)
    {
        var packed = Pack(packing, Letter);
        foreach (var length in (int[])[packed.Length / 2, packed.Length - 1])
        {
            File.WriteAllBytes(_file, packed[..length]);
            Assert.Contains("damaged", Refusal(), StringComparison.Ordinal);
        }

        packed.AsSpan(packed.Length / 2, 40).Fill(0xA5);
        File.WriteAllBytes(_file, packed);
        Assert.Contains("damaged", Refusal(), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Packings))]
    public void A_file_that_decompresses_beyond_the_size_limit_is_skipped(string packing)
    {
        File.WriteAllBytes(_file, Pack(packing, Letter));

        Assert.Contains("size limit", Refusal(octetsMax: Letter.Length - 1), StringComparison.Ordinal);
        Assert.Equal(Letter.Length, MessageFile.Open(_file, Letter.Length).Octets);
    }

    [Theory]
    [InlineData("", "empty")]
    [InlineData("CRYPTED\u0003\u0007\u0002", "encrypted")]
    [InlineData("\u00D0\u00CF\u0011\u00E0\u00A1\u00B1\u001A\u00E1\0\0\0", "not a message")]
    [InlineData("\u00FF\u00FES\0u\0b\0j\0", "UTF-16")]
    [InlineData("S\0u\0b\0j\0e\0c\0t\0", "UTF-16")]
    public void A_file_that_is_not_a_message_is_refused_with_the_reason(string octets, string reason)
    {
        File.WriteAllBytes(_file, Encoding.Latin1.GetBytes(octets));

        Assert.Contains(reason, Refusal(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Subject: x\r\n\r\nbody", "Subject: x\r\n\r\nbody")]
    [InlineData("\u00EF\u00BB\u00BFSubject: x\n", "Subject: x\r\n")]
    [InlineData("Subject: x\r\rbody\r", "Subject: x\r\n\r\nbody\r\n")]
    [InlineData("From a@b Fri Jul  8 12:08:34 2011\n>From - x\nSubject: x\n", "Subject: x\r\n")]
    [InlineData("From here on\nit is text\n", "From here on\r\nit is text\r\n")]
    [InlineData("no header at all\n", "no header at all\r\n")]
    [InlineData("\nbody\n", "\r\nbody\r\n")]
    public void Wrappers_added_by_mail_programs_are_stripped(string octets, string message)
    {
        File.WriteAllBytes(_file, Encoding.Latin1.GetBytes(octets));

        Assert.Equal(message, Read());
    }

    private static byte[] Pack(string packing, string text)
    {
        var octets = Encoding.ASCII.GetBytes(text);
        using var output = new MemoryStream();
        using (Stream packed = packing switch
        {
            "gzip" => new GZipStream(output, CompressionLevel.Fastest, leaveOpen: true),
            "bzip2" => new BZip2Stream(output, SharpCompress.Compressors.CompressionMode.Compress, false),
            "zstd" => new CompressionStream(output, 3, 0, true),
            _ => new MemoryStream(),
        })
        {
            packed.Write(octets);
        }

        return packing switch
        {
            "lz4" => [.. DovecotLz4Stream.FirstOctets, 0, 1, 0, 0, .. octets.Chunk(65536).SelectMany(PackBlock)],
            _ => output.ToArray(),
        };
    }

    private static byte[] PackBlock(byte[] block)
    {
        var packed = new byte[sizeof(int) + LZ4Codec.MaximumOutputSize(block.Length)];
        var length = LZ4Codec.Encode(block, packed.AsSpan(sizeof(int)));
        BinaryPrimitives.WriteInt32BigEndian(packed, length);
        return packed[..(sizeof(int) + length)];
    }

    private string Read()
    {
        using var content = new StreamReader(MessageFile.Open(_file).Content, Encoding.Latin1);
        return content.ReadToEnd();
    }

    private string Refusal(long octetsMax = int.MaxValue) =>
        Assert.Throws<SourceFault>(() => MessageFile.Open(_file, octetsMax)).Message;
}
