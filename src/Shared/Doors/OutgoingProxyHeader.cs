namespace MailCluster.Shared.Doors;

/// <summary>Writes version 2 of HAProxy's PROXY header (§2.2 of its specification), which Dovecot requires.</summary>
internal static class OutgoingProxyHeader
{
    private const byte LocalCommand = 0x20;
    private const byte ProxyCommand = 0x21;
    private const byte TcpOverIpv4 = 0x11;
    private const byte TcpOverIpv6 = 0x21;

    private static ReadOnlySpan<byte> Signature => "\r\n\r\n\0\r\nQUIT\n"u8;

    /// <param name="login">Null for a connection that has no client.</param>
    public static byte[] For(DoorLogin? login)
    {
        if (login is null)
        {
            return [.. Signature, LocalCommand, 0, 0, 0];
        }

        var source = login.Client.Address.GetAddressBytes();
        var destination = login.Local.Address.GetAddressBytes();
        if (destination.Length != source.Length)
        {
            // The header has one address family, and webmail can name a client of the other one.
            destination = new byte[source.Length];
        }

        byte[] addresses = [.. source, .. destination, .. BytesOf(login.Client.Port), .. BytesOf(login.Local.Port)];
        var family = source.Length == sizeof(uint) ? TcpOverIpv4 : TcpOverIpv6;
        return [.. Signature, ProxyCommand, family, .. BytesOf(addresses.Length), .. addresses];
    }

    private static byte[] BytesOf(int number) => [(byte)(number >> 8), (byte)number];
}
