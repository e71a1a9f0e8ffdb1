using System.Runtime.CompilerServices;
using System.Text;

namespace MailCluster.Frontend;

/// <summary>
/// The runtime alone knows Unicode, US-ASCII and ISO-8859-1; MimeKit would read mail in any other charset as one of
/// these.
/// </summary>
internal static class Charsets
{
    /// <summary>Before all else: MimeKit remembers which charsets it did not find.</summary>
    [ModuleInitializer]
    public static void Register() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
}
