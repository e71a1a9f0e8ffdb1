using System.Globalization;
using MailKit.Security;

namespace MailCluster.Frontend.Import.Imap;

/// <summary>A running server that accounts are copied from.</summary>
/// <param name="IsChecked">Its certificate is; otherwise any will do.</param>
internal sealed record ImapServer(string Host, int Port, bool IsChecked)
{
    /// <summary>With TLS from the beginning (RFC 8314 §3.2).</summary>
    private const int ImapsPort = 993;

    /// <summary>With STARTTLS.</summary>
    private const int ImapPort = 143;

    /// <summary>Nothing is said without TLS.</summary>
    public SecureSocketOptions Security =>
        Port == ImapPort ? SecureSocketOptions.StartTls : SecureSocketOptions.SslOnConnect;

    /// <summary>HOST, HOST:PORT or [ADDRESS]:PORT; null: it is none of them.</summary>
    public static ImapServer? Parse(string text, bool isChecked)
    {
        var end = text.StartsWith('[') ? text.IndexOf(']', StringComparison.Ordinal) + 1
            : text.Count(':') > 1 ? text.Length : text.LastIndexOf(':');
        end = end < 0 ? text.Length : end;
        var port = ImapsPort;
        if (end < text.Length && (text[end] != ':'
            || !int.TryParse(text.AsSpan(end + 1), NumberStyles.None, CultureInfo.InvariantCulture, out port)
            || port is < 1 or > ushort.MaxValue))
        {
            return null;
        }

        var host = text[..end].Trim('[', ']');
        return Uri.CheckHostName(host) == UriHostNameType.Unknown ? null : new(host, port, isChecked);
    }

    public override string ToString() => $"{Host}:{Port}";
}
