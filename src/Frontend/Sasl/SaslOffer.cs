using System.Collections.Immutable;
using System.Security.Cryptography;
using MailCluster.Actors.Accounts;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Sasl;

/// <summary>
/// Determines which of the configured SASL mechanisms this node can offer, and creates their exchanges.
/// </summary>
internal sealed class SaslOffer : IDisposable
{
    private readonly EdgeMetrics _metrics;
    private readonly ILogger<SaslOffer> _log;
    private readonly ImmutableArray<SystemMechanism> _system;
    private readonly RealmMap _realms;
    private readonly AppPasswordUses? _uses;

    /// <param name="uses">Records when app passwords were last used; null to skip that.</param>
    public SaslOffer(
        MailClusterOptions options, EdgeMetrics metrics, ILogger<SaslOffer> log, AppPasswordUses? uses = null)
    {
        _uses = uses;
        _metrics = metrics;
        _log = log;
        _system = SystemMechanisms.Find(options);
        _realms = options.Accounts.RealmMap;
        if (_system.Any(entry => entry.Name == SaslMechanisms.Ntlm && !entry.Protocols.IsEmpty))
        {
            NtlmUsers = SystemMechanisms.OpenNtlmUsers(options);
        }
    }

    /// <summary>Null if NTLM is not offered.</summary>
    public NtlmUserFile? NtlmUsers { get; }

    public void Dispose() => NtlmUsers?.Dispose();

    /// <summary>Filters a listener's mechanisms to those that are available, keeping their order.</summary>
    public ImmutableArray<string> Of(string protocol, ImmutableArray<string> listed) =>
        [.. listed.Where(name => _system.All(entry => entry.Name != name || entry.Protocols.Contains(protocol)))];

    /// <summary>
    /// Returns the exchange factory for a listener that offers <paramref name="offered"/>. The nonce (144 random bits,
    /// RFC 5802 §5.1) is generated here, so that the protocol code stays deterministic.
    /// </summary>
    public Func<string, ChannelBinding?, ISaslExchange?> Exchanges(string protocol, ImmutableArray<string> offered)
    {
        var offersPlus = offered.Contains(SaslMechanisms.ScramSha256Plus);
        return (mechanism, binding) =>
        {
            var nonce = Convert.ToBase64String(RandomNumberGenerator.GetBytes(18)).Replace('=', '.');
            var context = new SaslContext(nonce, offersPlus && binding is not null)
            {
                Binding = binding,
                Realms = _realms,
            };
            return SaslMechanisms.TryCreate(mechanism, context, out var exchange)
                ? new CountedExchange(exchange, protocol, mechanism, _metrics, _log, _uses) : null;
        };
    }

    /// <summary>Logs whether NTLM and GSSAPI are offered, if any listener lists them.</summary>
    public void LogOffer()
    {
        foreach (var entry in _system)
        {
            if (!entry.Protocols.IsEmpty)
            {
                SaslLog.Offered(_log, entry.Name, string.Join(" and ", entry.Protocols), entry.Words);
            }
            else if (entry.IsFault)
            {
                SaslLog.CannotBeOffered(_log, entry.Name, entry.Words);
            }
            else
            {
                SaslLog.NotOffered(_log, entry.Name, entry.Words);
            }
        }
    }
}
