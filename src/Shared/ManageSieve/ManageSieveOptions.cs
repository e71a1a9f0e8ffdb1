using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.ManageSieve;

/// <summary>The settings of one ManageSieve listener, shared by all its sessions.</summary>
internal sealed record ManageSieveOptions
{
    public LoginType LoginType { get; init; } = LoginType.SecureLogin;

    public bool OffersStartTls { get; init; }

    /// <summary>The SASL mechanisms, in the order in which they are announced.</summary>
    public ImmutableArray<string> Mechanisms { get; init; } = SaslMechanisms.OfOurOwn;

    /// <summary>Creates the exchange for one of <see cref="Mechanisms"/>. The delegate supplies the nonce.</summary>
    public Func<string, ChannelBinding?, ISaslExchange?> CreateSaslExchange { get; init; } = static (_, _) => null;

    /// <summary>The number of failed logins allowed before the session is closed; 0 means no limit.</summary>
    public int MaxLogonFailures { get; init; } = 3;

    public bool AllowsMechanism(string name, SaslChannel channel) =>
        (channel != SaslChannel.Clear || LoginType != LoginType.SecureLogin)
        && SaslMechanisms.Fits(name, channel, LoginType != LoginType.PlainTextLogin);
}
