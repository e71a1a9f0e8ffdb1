using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Sasl;

/// <summary>Holds a connection's security context during an NTLM or GSSAPI exchange. It is empty otherwise.</summary>
internal sealed class ContextSlot : IDisposable
{
    private SecurityContext? _context;

    /// <summary>Creates a new context and disposes of any that an earlier exchange left.</summary>
    public SecurityContext Open(SaslPackage package)
    {
        Dispose();
        return _context = new SecurityContext(package);
    }

    public SecurityContext Current => _context ?? throw new InvalidOperationException("No context is open.");

    /// <summary>Called when the exchange or the connection ends.</summary>
    public void Dispose()
    {
        _context?.Dispose();
        _context = null;
    }
}
