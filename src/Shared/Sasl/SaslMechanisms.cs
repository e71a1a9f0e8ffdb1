using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;

namespace MailCluster.Shared.Sasl;

/// <summary>
/// The built-in SASL mechanisms. Their names (RFC 4422 §3.1) are case-insensitive in protocol commands.
/// </summary>
public static class SaslMechanisms
{
    public const string Ntlm = "NTLM";
    public const string Gssapi = "GSSAPI";
    public const string ScramSha256Plus = "SCRAM-SHA-256-PLUS";
    public const string ScramSha256 = "SCRAM-SHA-256";
    public const string Plain = "PLAIN";
    public const string Login = "LOGIN";

    internal const string OAuthBearer = "OAUTHBEARER";
    internal const string XOAuth2 = "XOAUTH2";

    public static readonly ImmutableArray<string> Names =
        [Ntlm, Gssapi, ScramSha256Plus, ScramSha256, Plain, Login, OAuthBearer, XOAuth2];

    /// <summary>The mechanisms that need neither a system library nor channel binding, strongest first.</summary>
    public static readonly ImmutableArray<string> OfOurOwn = [ScramSha256, Plain, Login];

    /// <summary>
    /// Whether the mechanism sends the password itself, or a token that is as good as one. By default, such mechanisms
    /// require TLS (RFC 4616 §6, RFC 7628 §5).
    /// </summary>
    public static bool SendsPassword(string name) =>
        string.Equals(name, Plain, StringComparison.OrdinalIgnoreCase)
        || string.Equals(name, Login, StringComparison.OrdinalIgnoreCase) || SendsToken(name);

    /// <summary>Whether the mechanism can be offered on a connection with this TLS state.</summary>
    /// <param name="passwordNeedsTls">Whether mechanisms that send the password are configured to require TLS.</param>
    public static bool Fits(string name, SaslChannel channel, bool passwordNeedsTls) => channel switch
    {
        SaslChannel.BoundTls => true,
        SaslChannel.Tls => !NeedsBinding(name),
        _ => !NeedsBinding(name) && !(passwordNeedsTls && SendsPassword(name)),
    };

    public static bool TryCreate(string name, SaslContext context, [NotNullWhen(true)] out ISaslExchange? exchange)
    {
        exchange = name switch
        {
            _ when string.Equals(name, Ntlm, StringComparison.OrdinalIgnoreCase) => new NtlmExchange(context),
            _ when string.Equals(name, Gssapi, StringComparison.OrdinalIgnoreCase) => new GssapiExchange(context),
            _ when NeedsBinding(name) => new ScramSha256Exchange(context, isPlus: true),
            _ when string.Equals(name, ScramSha256, StringComparison.OrdinalIgnoreCase) =>
                new ScramSha256Exchange(context, isPlus: false),
            _ when string.Equals(name, Plain, StringComparison.OrdinalIgnoreCase) => new PlainExchange(),
            _ when string.Equals(name, Login, StringComparison.OrdinalIgnoreCase) => new LoginExchange(),
            _ when SendsToken(name) =>
                new TokenExchange(isXOAuth2: string.Equals(name, XOAuth2, StringComparison.OrdinalIgnoreCase)),
            _ => null,
        };
        return exchange is not null;
    }

    /// <summary>
    /// Removes the SCRAM mechanisms from the list. This is needed while some users have no SCRAM credentials, because
    /// their clients would choose SCRAM and fail.
    /// </summary>
    public static ImmutableArray<string> WithoutScram(ImmutableArray<string> names) =>
        names.RemoveAll(static name => name is ScramSha256 or ScramSha256Plus);

    internal static bool SendsToken(string name) =>
        string.Equals(name, OAuthBearer, StringComparison.OrdinalIgnoreCase)
        || string.Equals(name, XOAuth2, StringComparison.OrdinalIgnoreCase);

    private static bool NeedsBinding(string name) =>
        string.Equals(name, ScramSha256Plus, StringComparison.OrdinalIgnoreCase);
}
