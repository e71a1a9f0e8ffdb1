namespace MailCluster.Shared.Sasl;

/// <summary>The connection details and settings that a SASL mechanism needs.</summary>
/// <param name="ServerNonce">
/// A new nonce for this exchange: at least 128 random bits, as printable ASCII without ',' (RFC 5802 §5.1).
/// </param>
/// <param name="OffersChannelBinding">
/// Whether a -PLUS mechanism was advertised on this connection. If so, the client flag "y" (the server seems to lack
/// channel binding) means that an attacker has altered the mechanism list (RFC 5802 §6).
/// </param>
public sealed record SaslContext(string ServerNonce, bool OffersChannelBinding = false)
{
    /// <summary>The connection's channel binding. If it is null, no -PLUS mechanism can succeed.</summary>
    public ChannelBinding? Binding { get; init; }

    /// <summary>Maps Kerberos realms and NTLM domains to mail domains.</summary>
    public RealmMap Realms { get; init; } = RealmMap.Same;
}
