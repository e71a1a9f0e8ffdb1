using System.Collections.Immutable;
using System.Net;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Options;

/// <summary>One POP3 or IMAP listener. Limits and timeouts are set for the whole protocol, not here.</summary>
public sealed record AccessBindingOptions(
    string Name, ImmutableArray<IPEndPoint> Endpoints, BindingTls Tls, ImmutableArray<IPNetwork> ProxyProtocolFrom)
{
    /// <summary>The SASL mechanisms of a POP3 listener; null to use Pop3.AuthMechanisms.</summary>
    public ImmutableArray<string>? AuthMechanisms { get; init; }

    internal static AccessBindingOptions Demo(string name, BindingTls tls, int port) =>
        new(name, [new(IPAddress.Loopback, port), new(IPAddress.IPv6Loopback, port)], tls, []);

    internal static AccessBindingOptions Read(OptionReader reader, string name, int port) => new(
        reader.Text("Name", name, "A unique name that identifies the listener in logs, metrics and the ready file."),
        reader.Endpoints("Endpoint", $"127.0.0.1:{port},[::1]:{port}",
            "The addresses and ports to listen on. With port 0, the system picks a port and the ready file reports "
            + "it."),
        reader.Choice("Tls", BindingTls.StartTls,
            "StartTls offers an upgrade to TLS (STLS in POP3, STARTTLS in IMAP). Implicit uses TLS from the start. "
            + "None disables TLS."),
        reader.Networks("ProxyProtocolFrom", [],
            "The addresses of trusted proxies, whose connections must begin with a PROXY v1 or v2 header. The list is "
            + "empty by default, because the header can claim any client address."));
}

/// <summary>The POP3 settings (MS-STANXPOP3). All listeners share one set of limits, as in Exchange.</summary>
public sealed record Pop3Options
{
    public ImmutableArray<AccessBindingOptions> Bindings { get; init; } =
        [AccessBindingOptions.Demo("pop3", BindingTls.StartTls, 2110),
            AccessBindingOptions.Demo("pop3s", BindingTls.Implicit, 2995)];

    public ImmutableArray<string> AuthMechanisms { get; init; } = SmtpBindingOptions.PresetMechanisms;

    public Shared.Sasl.LoginType LoginType { get; init; } = Shared.Sasl.LoginType.SecureLogin;

    public TimeSpan PreAuthenticatedConnectionTimeout { get; init; } = TimeSpan.FromMinutes(1);

    public TimeSpan AuthenticatedConnectionTimeout { get; init; } = TimeSpan.FromMinutes(30);

    public int MaxCommandSize { get; init; } = 512;

    /// <summary>Failed logins after which the connection is closed; 0 means no limit.</summary>
    public int MaxLogonFailures { get; init; } = 3;

    /// <summary>The connection limit of one node; null means no limit.</summary>
    public int? MaxConnections { get; init; } = int.MaxValue;

    public int? MaxConnectionFromSingleIP { get; init; } = int.MaxValue;

    public int? MaxConnectionsPerUser { get; init; } = 16;

    /// <summary>
    /// How UTF-8 headers are served without UTF8 mode: null downgrades them, true refuses the message, and false sends
    /// it unchanged.
    /// </summary>
    public bool? RequireUtf8Mode { get; init; }

    public ImmutableArray<string> MechanismsOf(AccessBindingOptions binding) =>
        binding.AuthMechanisms ?? AuthMechanisms;

    internal static Pop3Options Read(OptionReader reader)
    {
        var preset = new Pop3Options();
        var day = TimeSpan.FromDays(1);
        var options = new Pop3Options
        {
            Bindings = reader.Sections("Bindings", "pop3 and pop3s on loopback",
                "The POP3 listeners. The defaults are pop3 on port 2110 and pop3s on port 2995 (implicit TLS), both on "
                + "127.0.0.1 and [::1].",
                preset.Bindings, ReadBinding),
            AuthMechanisms = reader.Words("AuthMechanisms", preset.AuthMechanisms, SaslMechanisms.Names,
                "The SASL mechanisms to offer in CAPA, in this order, on listeners that have no list of their own. "
                + "NTLM and GSSAPI need their files in the Accounts section. This list does not affect USER and PASS. "
                + "(Requirement STANXPOP3-E0002.)"),
            LoginType = reader.Choice("LoginType", Shared.Sasl.LoginType.SecureLogin,
                "Which login methods are allowed without TLS. SecureLogin allows none. PlainTextAuthentication allows "
                + "only mechanisms that do not reveal the password. PlainTextLogin allows all. The default keeps "
                + "passwords off unencrypted connections, as in Exchange."),
            PreAuthenticatedConnectionTimeout = reader.Duration("PreAuthenticatedConnectionTimeout",
                preset.PreAuthenticatedConnectionTimeout, TimeSpan.FromSeconds(1), day,
                "How long a client may be idle before it logs in. (Requirement STANXPOP3-V0002.)"),
            AuthenticatedConnectionTimeout = reader.Duration("AuthenticatedConnectionTimeout",
                preset.AuthenticatedConnectionTimeout, TimeSpan.FromSeconds(1), day,
                "How long a client may be idle after it logs in. (Requirement STANXPOP3-V0002.)"),
            MaxCommandSize = reader.Number("MaxCommandSize", 512, 40, 1024,
                "The maximum length of a command in bytes, including CRLF. If it is below 255, CAPA is not offered, "
                + "because RFC 2449 §4 requires that length. (Requirement STANXPOP3-E0006.)"),
            MaxLogonFailures =
                reader.Number("MaxLogonFailures", 3, 0, 10,
                    "The connection is closed after this many failed logins. 0 means no limit."),
            MaxConnections =
                reader.Limit("MaxConnections", int.MaxValue, 1, int.MaxValue,
                "The maximum number of concurrent connections to all POP3 listeners of this node. The default is the "
                + "same as in Exchange."),
            MaxConnectionFromSingleIP = reader.Limit("MaxConnectionFromSingleIP", int.MaxValue, 1, int.MaxValue,
                "The maximum number of concurrent POP3 connections from one IP address, across all listeners and "
                + "nodes. The default is the same as in Exchange."),
            MaxConnectionsPerUser =
                reader.Limit("MaxConnectionsPerUser", 16, 1, int.MaxValue,
                "The maximum number of concurrent POP3 sessions of one user, across all listeners and nodes. Further "
                + "logins get -ERR [IN-USE]. The default is the same as in Exchange."),
            RequireUtf8Mode = reader.OptionalFlag("RequireUtf8Mode",
                "How to serve a message with UTF-8 headers to a client that has not sent the UTF8 command (RFC 6856 "
                + "§2.1). With null, the headers are downgraded to ASCII (RFC 6858); this is the default because most "
                + "clients never send the command. With true, the client gets -ERR [UTF8]. With false, it gets the "
                + "message unchanged."),
        };
        _ = reader.Flag("EnableExactRFC822Size", false,
            "Accepted for compatibility with Exchange, but has no effect. STAT, LIST and RETR always report the exact "
            + "size, because some clients stop reading after that many bytes. (Requirements STANXPOP3-NV-2.1.4 and "
            + "2.1.5.)");
        Advise(reader, options);
        return options;
    }

    private static AccessBindingOptions ReadBinding(OptionReader reader)
    {
        var binding = AccessBindingOptions.Read(reader, "pop3", 2110);
        var listed = reader.Words("AuthMechanisms", [], SaslMechanisms.Names,
            "Replaces Pop3.AuthMechanisms for this listener. Some clients, such as curl, always choose NTLM or GSSAPI "
            + "when it is offered, and then cannot log in with an address and password. Give their users a listener "
            + "without these mechanisms.", "Pop3.AuthMechanisms");
        return reader.IsSet("AuthMechanisms") ? binding with { AuthMechanisms = listed } : binding;
    }

    private static void Advise(OptionReader reader, Pop3Options options)
    {
        if (options.MaxCommandSize < 255)
        {
            reader.Advise("MaxCommandSize", "with a value below 255, CAPA is not offered (RFC 2449 §4, requirement "
                + "STANXPOP3-E0007)");
        }

        if (options.AuthenticatedConnectionTimeout < TimeSpan.FromMinutes(10))
        {
            reader.Advise("AuthenticatedConnectionTimeout", "RFC 1939 §3 requires at least 10 minutes");
        }
    }
}
