using System.Globalization;
using System.Net;
using System.Net.Sockets;
using MailKit.Security;

namespace MailCluster.Import.Imap;

/// <summary>The IMAP server that accounts are imported from.</summary>
/// <param name="IsChecked">True to verify the server's certificate; false accepts any certificate.</param>
internal sealed record ImapServer(string Host, int Port, bool IsChecked)
{
    /// <summary>The port for implicit TLS (RFC 8314 §3.2).</summary>
    private const int ImapsPort = 993;

    /// <summary>The port on which STARTTLS is used.</summary>
    private const int ImapPort = 143;

    /// <summary>TLS is always required.</summary>
    public SecureSocketOptions Security =>
        Port == ImapPort ? SecureSocketOptions.StartTls : SecureSocketOptions.SslOnConnect;

    /// <summary>Parses HOST, HOST:PORT or [ADDRESS]:PORT. Returns null for anything else.</summary>
    /// <param name="port">The port if the text has none.</param>
    public static ImapServer? Parse(string text, bool isChecked, int port = ImapsPort)
    {
        var end = text.StartsWith('[') ? text.IndexOf(']', StringComparison.Ordinal) + 1
            : text.Count(':') > 1 ? text.Length : text.LastIndexOf(':');
        end = end < 0 ? text.Length : end;
        if (end < text.Length && (text[end] != ':'
            || !int.TryParse(text.AsSpan(end + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port)
            || port is < 1 or > ushort.MaxValue))
        {
            return null;
        }

        var host = text[..end].Trim('[', ']');
        return Uri.CheckHostName(host) == UriHostNameType.Unknown ? null : new(host, port, isChecked);
    }

    /// <summary>Names an account, whichever standard port or master user ("user*master") leads to it.</summary>
    public string PlaceOf(string user) =>
        $"{user.Split('*')[0]} at {Host.TrimEnd('.')}:{(Port == ImapPort ? ImapsPort : Port)}".ToLowerInvariant();

    /// <summary>Names an account by the host's name and by its addresses, which its other names share.</summary>
    public async Task<string[]> PlacesOfAsync(string user, CancellationToken cancellationToken)
    {
        try
        {
            var addresses = await Dns.GetHostAddressesAsync(Host, cancellationToken);
            return [PlaceOf(user), .. addresses.Select(each => (this with { Host = each.ToString() }).PlaceOf(user))];
        }
        catch (Exception fault) when (fault is SocketException or ArgumentException)
        {
            return [PlaceOf(user)];
        }
    }

    public override string ToString() => $"{Host}:{Port}";
}
