using Microsoft.Extensions.Logging;

namespace MailCluster.Remote.Signing;

internal static partial class SigningLog
{
    [LoggerMessage(
        4300, LogLevel.Warning,
        "Could not read DKIM key {Selector} of {Domain}. The domain's mail is sent without this key's signature.")]
    public static partial void UnreadableKey(ILogger log, string domain, string selector, Exception fault);
}
