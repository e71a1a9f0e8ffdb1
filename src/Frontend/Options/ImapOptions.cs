using System.Collections.Immutable;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Options;

/// <summary>IMAP; one set of limits for all bindings, as for POP3.</summary>
public sealed record ImapOptions(
    ImmutableArray<AccessBindingOptions> Bindings,
    Shared.Sasl.LoginType LoginType,
    TimeSpan PreAuthenticatedConnectionTimeout,
    TimeSpan AuthenticatedConnectionTimeout,
    int MaxCommandSize)
{
    /// <summary>The listeners of <c>serve --demo</c> where none is configured.</summary>
    public static readonly ImmutableArray<AccessBindingOptions> DemoBindings =
    [
        AccessBindingOptions.Demo("imap", BindingTls.StartTls, 2143),
        AccessBindingOptions.Demo("imaps", BindingTls.Implicit, 2993),
    ];

    public ImmutableArray<string> AuthMechanisms { get; init; } = SmtpBindingOptions.PresetMechanisms;

    /// <summary>0: never.</summary>
    public int MaxLogonFailures { get; init; } = 3;

    /// <summary>Octets of a message that is appended.</summary>
    public long MaxMessageSize { get; init; } = DefaultMessageSize;

    /// <summary>Null: no limit. On one node.</summary>
    public int? MaxConnections { get; init; } = int.MaxValue;

    public int? MaxConnectionFromSingleIP { get; init; } = int.MaxValue;

    public int? MaxConnectionsPerUser { get; init; } = 32;

    private const long DefaultMessageSize = 36_700_160;

    internal static ImapOptions Read(OptionReader reader)
    {
        var day = TimeSpan.FromDays(1);
        return new(
            reader.Sections("Bindings", "[]",
                "The IMAP listeners. None by default; `serve --demo` opens imap 2143 and imaps 2993 (implicit TLS) on 127.0.0.1 and [::1].",
                [], item => AccessBindingOptions.Read(item, "imap", 2143)),
            reader.Choice("LoginType", Shared.Sasl.LoginType.SecureLogin, "As for POP3."),
            reader.Duration(
                "PreAuthenticatedConnectionTimeout", TimeSpan.FromMinutes(1), TimeSpan.FromSeconds(1), day,
                "Without a command before login; Exchange's default."),
            reader.Duration(
                "AuthenticatedConnectionTimeout", TimeSpan.FromMinutes(30), TimeSpan.FromSeconds(1), day,
                "Without a command after login (RFC 9051 §5.4: at least 30 minutes)."),
            reader.Number(
                "MaxCommandSize", ImapSessionOptions.DefaultCommandSize, 1024, 16 * 1024 * 1024,
                "Bytes of a command line. Webmail lists all hits of a search in one. Before login at most 16,384 apply."))
        {
            AuthMechanisms = reader.Words("AuthMechanisms", SmtpBindingOptions.PresetMechanisms, SaslMechanisms.Names,
                "Offered in CAPABILITY in this order, as far as they can be had; as for SMTP. LOGIN is beside it."),
            MaxLogonFailures =
                reader.Number("MaxLogonFailures", 3, 0, 10, "Failed logins before the connection ends, 0: never."),
            MaxMessageSize = reader.Number("MaxMessageSize", (int)DefaultMessageSize, 1024, int.MaxValue,
                "Octets of a message that a client stores (APPEND)."),
            MaxConnections = reader.Limit("MaxConnections", int.MaxValue, 1, int.MaxValue,
                "At once on this node, all bindings."),
            MaxConnectionFromSingleIP = reader.Limit("MaxConnectionFromSingleIP", int.MaxValue, 1, int.MaxValue,
                "At once from one address, all bindings and nodes."),
            MaxConnectionsPerUser = reader.Limit("MaxConnectionsPerUser", 32, 1, int.MaxValue,
                "Logged in at once of one user, all bindings and nodes; NO [LIMIT] beyond. Mail programs keep several each."),
        };
    }
}
