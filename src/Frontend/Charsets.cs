using System.Runtime.CompilerServices;
using System.Text;

namespace MailCluster.Frontend;

/// <summary>
/// Registers the legacy code pages. By default .NET supports only Unicode, US-ASCII and ISO-8859-1, so MimeKit would
/// decode mail in any other charset wrongly.
/// </summary>
internal static class Charsets
{
    /// <summary>Must run first, because MimeKit caches failed charset lookups.</summary>
    [ModuleInitializer]
    public static void Register() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);
}
