namespace MailCluster.Shared.Sasl;

/// <summary>
/// The GSSAPI (Kerberos V5) mechanism, RFC 4752. Tokens are exchanged until the security context is established, and
/// then the security layer is negotiated. Only "no security layer" is offered, because TLS protects the connection. The
/// client's choice and its authorization identity are checked.
/// </summary>
internal sealed class GssapiExchange(SaslContext context) : ISaslExchange
{
    /// <summary>
    /// The maximum number of client tokens, which prevents an endless exchange (RFC 2743 §2.2.2). Kerberos needs one
    /// token, or two in DCE style.
    /// </summary>
    private const int TokensMax = 4;

    private const byte NoSecurityLayer = 1;

    private enum Stage
    {
        Token,
        TokenAsked,

        /// <summary>The server has sent its last token and expects an empty response (RFC 4752 §3.1).</summary>
        Nothing,
        OfferAsked,
        Choice,
        ChoiceAsked,
        AccountAsked,
        Over,
    }

    private Stage _stage;
    private int _tokens;
    private PrincipalName? _name;
    private string _authorizationIdentity = string.Empty;

    /// <summary>The DER encoding of the Kerberos OID 1.2.840.113554.1.2.2 (RFC 1964 §1.1).</summary>
    private static ReadOnlySpan<byte> KerberosOid =>
        [0x06, 0x09, 0x2A, 0x86, 0x48, 0x86, 0xF7, 0x12, 0x01, 0x02, 0x02];

    /// <summary>The DER encoding of the SPNEGO OID 1.3.6.1.5.5.2 (RFC 4178 §3.2).</summary>
    private static ReadOnlySpan<byte> SpnegoOid => [0x06, 0x06, 0x2B, 0x06, 0x01, 0x05, 0x05, 0x02];

    /// <summary>A bit mask of the offered security layers and a 24-bit maximum message size (RFC 4752 §3.2).</summary>
    private static byte[] Offer => [NoSecurityLayer, 0, 0, 0];

    public SaslStep Begin(ReadOnlyMemory<byte>? initialResponse) =>
        initialResponse is { } response ? Respond(response) : new SaslStep.Challenge(ReadOnlyMemory<byte>.Empty);

    public SaslStep Respond(ReadOnlyMemory<byte> response)
    {
        switch (_stage)
        {
            case Stage.Token when IsToken(response.Span):
                _stage = Stage.TokenAsked;
                return new SaslStep.AcceptToken(SaslPackage.Kerberos, response, IsFirst: _tokens++ == 0);
            case Stage.Nothing when response.IsEmpty:
                _stage = Stage.OfferAsked;
                return new SaslStep.Wrap(Offer);
            case Stage.Choice:
                _stage = Stage.ChoiceAsked;
                return new SaslStep.Unwrap(response);
            default:
                return Fail(SaslFailure.Malformed);
        }
    }

    public SaslStep Answer(SaslAnswer answer)
    {
        switch (_stage, answer)
        {
            case (Stage.TokenAsked, SaslAnswer.ContextContinues { Token.IsEmpty: false } continues):
                _stage = Stage.Token;
                return new SaslStep.Challenge(continues.Token);
            case (Stage.TokenAsked, SaslAnswer.ContextEstablished established):
                return Established(established);
            case (Stage.OfferAsked, SaslAnswer.Octets wrapped):
                _stage = Stage.Choice;
                return new SaslStep.Challenge(wrapped.Value);
            case (Stage.ChoiceAsked, SaslAnswer.Octets choice):
                return Chosen(choice.Value.Span);
            case (Stage.TokenAsked or Stage.OfferAsked or Stage.ChoiceAsked, SaslAnswer.Unavailable):
                return Fail(SaslFailure.Temporary);
            case (Stage.TokenAsked or Stage.OfferAsked or Stage.ChoiceAsked, SaslAnswer.TokenRefused
                or SaslAnswer.ContextContinues):
                return Fail(SaslFailure.BadCredentials);
            case (Stage.AccountAsked, _):
                _stage = Stage.Over;
                return _name!.Conclude(answer, _authorizationIdentity);
            default:
                throw new InvalidOperationException($"The SASL exchange does not expect {answer} at this stage.");
        }
    }

    private SaslStep Established(SaslAnswer.ContextEstablished established)
    {
        _name = PrincipalName.ParseKerberos(established.Name);
        if (_name is null)
        {
            return Fail(SaslFailure.BadCredentials);
        }

        if (established.Token.IsEmpty)
        {
            _stage = Stage.OfferAsked;
            return new SaslStep.Wrap(Offer);
        }

        _stage = Stage.Nothing;
        return new SaslStep.Challenge(established.Token);
    }

    /// <summary>
    /// Checks the client's last message (RFC 4752 §3.2). It must select no security layer and a size of 0, and may end
    /// with an authorization identity.
    /// </summary>
    private SaslStep Chosen(ReadOnlySpan<byte> choice)
    {
        if (choice.Length < 4 || !choice[..4].SequenceEqual(Offer)
            || (choice.Length > 4 && !SaslText.TryDecode(choice[4..], out _authorizationIdentity)))
        {
            return Fail(SaslFailure.Malformed);
        }

        _stage = Stage.AccountAsked;
        return (SaslStep?)_name!.Ask(context.Realms, _authorizationIdentity) ?? Fail(SaslFailure.BadCredentials);
    }

    /// <summary>
    /// Checks a client token. The first token must name Kerberos V5 (RFC 2743 §3.1), because the client must not select
    /// any other GSS mechanism that the system has (RFC 4752 §3.2). Microsoft clients wrap the token in SPNEGO; the
    /// driver then checks that Kerberos was negotiated (<see cref="SaslPackage.Kerberos"/>).
    /// </summary>
    private bool IsToken(ReadOnlySpan<byte> token) =>
        _tokens == 0 ? Names(token, KerberosOid) || Names(token, SpnegoOid) : _tokens < TokensMax && !token.IsEmpty;

    /// <summary>Whether the token begins with 0x60, a DER length in any form, and the mechanism's OID.</summary>
    private static bool Names(ReadOnlySpan<byte> token, ReadOnlySpan<byte> mechanism)
    {
        if (token.Length < 2 || token[0] != 0x60)
        {
            return false;
        }

        var lengthOctets = token[1] < 0x80 ? 0 : token[1] & 0x7F;
        return lengthOctets <= 4 && token.Length > 2 + lengthOctets
            && token[(2 + lengthOctets)..].StartsWith(mechanism);
    }

    private SaslStep.Failed Fail(SaslFailure why)
    {
        _stage = Stage.Over;
        return new(why);
    }
}
