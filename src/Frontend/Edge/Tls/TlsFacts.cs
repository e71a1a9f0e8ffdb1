using System.Security.Authentication;

namespace MailCluster.Frontend.Edge.Tls;

/// <summary>The negotiated TLS version and cipher suite, such as "TLSv1.3" and "TLS_AES_256_GCM_SHA384".</summary>
internal sealed record TlsFacts(string Protocol, string CipherSuite)
{
    public static string NameOf(SslProtocols protocol) => protocol switch
    {
        SslProtocols.Tls13 => "TLSv1.3",
        SslProtocols.Tls12 => "TLSv1.2",
        _ => protocol.ToString(),
    };
}
