namespace MailCluster.Frontend.Edge.Tls;

/// <summary>The types of key that a server's certificate can have.</summary>
[Flags]
internal enum ServerKeys
{
    None = 0,
    Rsa = 1,
    P256 = 2,
    P384 = 4,
    P521 = 8,
    Ecdsa = P256 | P384 | P521,
    All = Rsa | Ecdsa,
}
