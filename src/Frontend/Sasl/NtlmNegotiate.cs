using System.Buffers.Binary;

namespace MailCluster.Frontend.Sasl;

/// <summary>
/// Repairs an NTLM NEGOTIATE message ([MS-NLMP] §2.2.1.1) that omits the Version field, as curl's does. gss-ntlmssp
/// requires the field, and if signing was requested it also requires it in the third message. We never sign, so the
/// signing flags are cleared. That is safe because such clients send no MIC over their messages.
/// </summary>
internal static class NtlmNegotiate
{
    private const int OctetsWithVersion = 40;
    private const int FlagsAt = 12;

    /// <summary>NTLMSSP_NEGOTIATE_ALWAYS_SIGN, NTLMSSP_NEGOTIATE_SEAL, NTLMSSP_NEGOTIATE_SIGN.</summary>
    private const uint Signing = 0x8000 | 0x20 | 0x10;

    public static bool LacksVersion(ReadOnlySpan<byte> message) => message.Length is >= 16 and < OctetsWithVersion;

    public static byte[] WithVersion(ReadOnlySpan<byte> message)
    {
        var whole = new byte[OctetsWithVersion];
        message.CopyTo(whole);
        var flags = whole.AsSpan(FlagsAt, sizeof(uint));
        BinaryPrimitives.WriteUInt32LittleEndian(flags, BinaryPrimitives.ReadUInt32LittleEndian(flags) & ~Signing);
        return whole;
    }
}
