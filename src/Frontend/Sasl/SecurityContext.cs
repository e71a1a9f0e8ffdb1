using System.Buffers;
using System.Net.Security;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Sasl;

/// <summary>
/// The server side of one NTLM or Kerberos context, implemented by the system's GSS library. Any call can block on the
/// keytab, replay cache or user file, so calls must run on the threads of <see cref="SecurityContexts"/>.
/// </summary>
internal sealed class SecurityContext(SaslPackage package) : IDisposable
{
    private readonly NegotiateAuthentication _authentication = new(new NegotiateAuthenticationServerOptions
    {
        Package = PackageName(package),
    });

    /// <summary>
    /// Only the status counts: IsAuthenticated of <see cref="NegotiateAuthentication"/> is true after a failure too.
    /// </summary>
    /// <param name="status">The library's status code, for the log.</param>
    public SaslAnswer Accept(ReadOnlySpan<byte> token, out NegotiateAuthenticationStatusCode status)
    {
        if (package == SaslPackage.Ntlm && NtlmNegotiate.LacksVersion(token))
        {
            token = NtlmNegotiate.WithVersion(token);
        }

        var reply = _authentication.GetOutgoingBlob(token, out status);
        return status switch
        {
            NegotiateAuthenticationStatusCode.ContinueNeeded => new SaslAnswer.ContextContinues(reply),
            // SPNEGO may have chosen another mechanism of the system.
            NegotiateAuthenticationStatusCode.Completed when _authentication.Package != PackageName(package) =>
                new SaslAnswer.TokenRefused(),
            NegotiateAuthenticationStatusCode.Completed =>
                new SaslAnswer.ContextEstablished(reply, _authentication.RemoteIdentity.Name ?? string.Empty),
            // The server's credentials are missing: the keytab or user file has disappeared since startup.
            NegotiateAuthenticationStatusCode.UnknownCredentials => new SaslAnswer.Unavailable(),
            _ => new SaslAnswer.TokenRefused(),
        };
    }

    public SaslAnswer Wrap(ReadOnlySpan<byte> octets)
    {
        var wrapped = new ArrayBufferWriter<byte>();
        return _authentication.Wrap(octets, wrapped, requestEncryption: false, out _)
            == NegotiateAuthenticationStatusCode.Completed
            ? new SaslAnswer.Octets(wrapped.WrittenMemory)
            : new SaslAnswer.TokenRefused();
    }

    public SaslAnswer Unwrap(ReadOnlySpan<byte> token)
    {
        var octets = new ArrayBufferWriter<byte>();
        return _authentication.Unwrap(token, octets, out _) == NegotiateAuthenticationStatusCode.Completed
            ? new SaslAnswer.Octets(octets.WrittenMemory)
            : new SaslAnswer.TokenRefused();
    }

    private static string PackageName(SaslPackage package) => package == SaslPackage.Ntlm ? "NTLM" : "Kerberos";

    public void Dispose() => _authentication.Dispose();
}
