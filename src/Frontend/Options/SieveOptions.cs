using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Options;

/// <summary>The ManageSieve settings. All its listeners share one set of limits.</summary>
internal sealed record SieveOptions
{
    private const int Port = 4190;

    public ImmutableArray<AccessBindingOptions> Bindings { get; init; } = [];

    public ImmutableArray<string> AuthMechanisms { get; init; } = SmtpBindingOptions.PresetMechanisms;

    public Shared.Sasl.LoginType LoginType { get; init; } = Shared.Sasl.LoginType.SecureLogin;

    public TimeSpan PreAuthenticatedConnectionTimeout { get; init; } = TimeSpan.FromMinutes(1);

    public TimeSpan AuthenticatedConnectionTimeout { get; init; } = TimeSpan.FromMinutes(30);

    /// <summary>Failed logins after which the connection is closed; 0 means no limit.</summary>
    public int MaxLogonFailures { get; init; } = 3;

    /// <summary>The connection limit of one node; null means no limit.</summary>
    public int? MaxConnections { get; init; } = int.MaxValue;

    public int? MaxConnectionFromSingleIP { get; init; } = int.MaxValue;

    public int? MaxConnectionsPerUser { get; init; } = 16;

    internal static SieveOptions Read(OptionReader reader)
    {
        var preset = new SieveOptions();
        var day = TimeSpan.FromDays(1);
        return new()
        {
            Bindings = reader.Sections("Bindings", "[]",
                "The ManageSieve listeners, through which webmail and mail clients edit filters. There are none by "
                + "default; scripts run at delivery without them.",
                [], item => AccessBindingOptions.Read(item, "sieve", Port)),
            AuthMechanisms = reader.Words("AuthMechanisms", preset.AuthMechanisms, SaslMechanisms.Names,
                "The SASL mechanisms to offer, in this order. NTLM and GSSAPI need their files in the Accounts "
                + "section."),
            LoginType = reader.Choice("LoginType", preset.LoginType,
                "Which login methods are allowed without TLS. See Pop3.LoginType."),
            PreAuthenticatedConnectionTimeout = reader.Duration("PreAuthenticatedConnectionTimeout",
                preset.PreAuthenticatedConnectionTimeout, TimeSpan.FromSeconds(1), day,
                "How long a client may be idle before it logs in."),
            AuthenticatedConnectionTimeout = reader.Duration("AuthenticatedConnectionTimeout",
                preset.AuthenticatedConnectionTimeout, TimeSpan.FromSeconds(1), day,
                "How long a client may be idle after it logs in. RFC 5804 §1.2 requires at least 30 minutes."),
            MaxLogonFailures = reader.Number("MaxLogonFailures", preset.MaxLogonFailures, 0, 10,
                "The connection is closed after this many failed logins. 0 means no limit."),
            MaxConnections = reader.Limit("MaxConnections", int.MaxValue, 1, int.MaxValue,
                "The maximum number of concurrent connections to all ManageSieve listeners of this node."),
            MaxConnectionFromSingleIP = reader.Limit("MaxConnectionFromSingleIP", int.MaxValue, 1, int.MaxValue,
                "The maximum number of concurrent ManageSieve connections from one IP address, across all listeners "
                + "and nodes."),
            MaxConnectionsPerUser = reader.Limit("MaxConnectionsPerUser", 16, 1, int.MaxValue,
                "The maximum number of concurrent ManageSieve sessions of one user, across all listeners and nodes. "
                + "Further logins get NO (TRYLATER)."),
        };
    }
}
