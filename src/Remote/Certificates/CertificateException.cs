namespace MailCluster.Remote.Certificates;

/// <summary>A certificate file that cannot be used; the message is for the administrator.</summary>
internal sealed class CertificateException(string message, Exception? inner = null) : Exception(message, inner);
