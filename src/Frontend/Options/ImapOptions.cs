using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Options;

/// <summary>The IMAP settings. All IMAP listeners share one set of limits.</summary>
public sealed record ImapOptions(
    ImmutableArray<AccessBindingOptions> Bindings,
    Shared.Sasl.LoginType LoginType,
    TimeSpan PreAuthenticatedConnectionTimeout,
    TimeSpan AuthenticatedConnectionTimeout,
    int MaxCommandSize)
{
    /// <summary>The listeners that <c>serve --demo</c> opens if none are configured.</summary>
    public static readonly ImmutableArray<AccessBindingOptions> DemoBindings =
    [
        AccessBindingOptions.Demo("imap", BindingTls.StartTls, 2143),
        AccessBindingOptions.Demo("imaps", BindingTls.Implicit, 2993),
    ];

    public ImmutableArray<string> AuthMechanisms { get; init; } = SmtpBindingOptions.PresetMechanisms;

    /// <summary>Failed logins after which the connection is closed; 0 means no limit.</summary>
    public int MaxLogonFailures { get; init; } = 3;

    /// <summary>The maximum size of an APPEND message, in bytes.</summary>
    public long MaxMessageSize { get; init; } = DefaultMessageSize;

    /// <summary>The connection limit of one node; null means no limit.</summary>
    public int? MaxConnections { get; init; } = int.MaxValue;

    public int? MaxConnectionFromSingleIP { get; init; } = int.MaxValue;

    public int? MaxConnectionsPerUser { get; init; } = 32;

    /// <summary>The size of the node's cache of closed folders, in bytes.</summary>
    public long FolderCacheSize { get; init; } = MailboxOptions.DefaultClosedFolderBytes;

    private const long DefaultMessageSize = 36_700_160;

    internal static ImapOptions Read(OptionReader reader)
    {
        var day = TimeSpan.FromDays(1);
        return new(
            reader.Sections("Bindings", "[]",
                "The IMAP listeners. There are none by default. `serve --demo` opens imap on port 2143 and imaps on "
                + "port 2993 (implicit TLS) on 127.0.0.1 and [::1].",
                [], item => AccessBindingOptions.Read(item, "imap", 2143)),
            reader.Choice("LoginType", Shared.Sasl.LoginType.SecureLogin,
                "Which login methods are allowed without TLS. See Pop3.LoginType."),
            reader.Duration(
                "PreAuthenticatedConnectionTimeout", TimeSpan.FromMinutes(1), TimeSpan.FromSeconds(1), day,
                "How long a client may be idle before it logs in. The default is the same as in Exchange."),
            reader.Duration(
                "AuthenticatedConnectionTimeout", TimeSpan.FromMinutes(30), TimeSpan.FromSeconds(1), day,
                "How long a client may be idle after it logs in. RFC 9051 §5.4 requires at least 30 minutes."),
            reader.Number(
                "MaxCommandSize", ImapSessionOptions.DefaultCommandSize, 1024, 16 * 1024 * 1024,
                "The maximum length of a command line, in bytes. It is large because webmail clients list all results "
                + "of a search in one command. Before login, the limit is at most 16,384."))
        {
            AuthMechanisms = reader.Words("AuthMechanisms", SmtpBindingOptions.PresetMechanisms, SaslMechanisms.Names,
                "The SASL mechanisms to offer in CAPABILITY, in this order. NTLM and GSSAPI need their files in the "
                + "Accounts section. This list does not affect the LOGIN command."),
            MaxLogonFailures =
                reader.Number("MaxLogonFailures", 3, 0, 10,
                    "The connection is closed after this many failed logins. 0 means no limit."),
            MaxMessageSize = reader.Number("MaxMessageSize", (int)DefaultMessageSize, 1024, int.MaxValue,
                "The maximum size of a message that a client uploads with APPEND, in bytes."),
            MaxConnections = reader.Limit("MaxConnections", int.MaxValue, 1, int.MaxValue,
                "The maximum number of concurrent connections to all IMAP listeners of this node."),
            MaxConnectionFromSingleIP = reader.Limit("MaxConnectionFromSingleIP", int.MaxValue, 1, int.MaxValue,
                "The maximum number of concurrent IMAP connections from one IP address, across all listeners and "
                + "nodes."),
            MaxConnectionsPerUser = reader.Limit("MaxConnectionsPerUser", 32, 1, int.MaxValue,
                "The maximum number of concurrent IMAP sessions of one user, across all listeners and nodes. Further "
                + "logins get NO [LIMIT]. Each mail client usually opens several sessions."),
            FolderCacheSize = reader.Size("FolderCacheSize", MailboxOptions.DefaultClosedFolderBytes, 0, 1L << 40,
                "How much memory this node uses for the message lists of closed folders, at 72 bytes per message. "
                + "Webmail selects a folder again for each click, and a cached folder need not be read again. In a "
                + "full cache, one mailbox keeps at most a quarter. 0 turns the cache off."),
        };
    }
}
