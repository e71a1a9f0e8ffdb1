using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Shared.Mailboxes.Emails;

/// <summary>Writes and reads the MODSEQs and index versions in JMAP's states.</summary>
/// <param name="secret">
/// If it is set, the numbers are encrypted, because the gaps between them would count the changes in hidden folders.
/// </param>
internal sealed class StatePositions(string? secret)
{
    public string Format(long position) => secret is null ? position.ToString(CultureInfo.InvariantCulture)
        : Transform((UInt128)position, encrypts: true).ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns -1 if the text is not a position.</summary>
    public long Parse(string text) =>
        UInt128.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && (secret is null ? number : Transform(number, encrypts: false)) is var position && position <= long.MaxValue
            ? (long)position : -1;

    /// <summary>Equal positions must give equal states, so this is a single block without a nonce.</summary>
    private UInt128 Transform(UInt128 number, bool encrypts)
    {
        using var aes = Aes.Create();
        aes.Key = SHA256.HashData(Encoding.UTF8.GetBytes(secret!));
        var block = new byte[aes.BlockSize / 8];
        BinaryPrimitives.WriteUInt128LittleEndian(block, number);
        return BinaryPrimitives.ReadUInt128LittleEndian(
            encrypts ? aes.EncryptEcb(block, PaddingMode.None) : aes.DecryptEcb(block, PaddingMode.None));
    }
}
