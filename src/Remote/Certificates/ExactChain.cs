using System.Collections.ObjectModel;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;

namespace MailCluster.Remote.Certificates;

/// <summary>
/// Makes TLS send a chain as it was given. .NET builds its own from the machine's trust store and ends it at the first
/// trusted root. That drops a cross-signed root, which clients with an older trust store need.
/// </summary>
internal static class ExactChain
{
    /// <param name="leaf">It must have its private key.</param>
    /// <param name="issuers">The certificates to send after it, in this order.</param>
    public static SslStreamCertificateContext ContextOf(X509Certificate2 leaf, X509Certificate2Collection issuers)
    {
        var context = SslStreamCertificateContext.Create(leaf, issuers, offline: true);
        try
        {
            IssuersOf(context) = new([.. issuers]);
        }
        catch (MissingFieldException)
        {
            // On a runtime without the field, the rebuilt chain still serves most clients. ServedChainTests fails then.
        }

        return context;
    }

    /// <summary>.NET has no public way to set the list.</summary>
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "<IntermediateCertificates>k__BackingField")]
    private static extern ref ReadOnlyCollection<X509Certificate2> IssuersOf(SslStreamCertificateContext context);
}
