using System.Collections.Immutable;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Shared.ManageSieve;

namespace MailCluster.Frontend.Edge;

/// <summary>A ManageSieve listener (RFC 5804).</summary>
/// <param name="MaxConnectionsPerUser">The limit across all listeners and nodes; null means no limit.</param>
internal sealed record ManageSieveBinding(
    BindingEdge Edge, SessionRules<ManageSieveOptions> Rules, TimeSpan AuthenticatedTimeout, int? MaxConnectionsPerUser)
    : MailBinding(Edge)
{
    /// <summary>The limit scope of all these listeners. No listener's name can be only whitespace.</summary>
    private const string Scope = "   ";

    public ManageSieveOptions Session => Rules.Usual;

    /// <summary>Returns the configured listeners, which share their connection slots.</summary>
    public static IEnumerable<ManageSieveBinding> Of(SieveOptions options, SaslOffer sasl, bool canTls)
    {
        var slots = new ConnectionSlots(options.MaxConnections);
        var mechanisms = sasl.Of(ManageSieveDriver.Protocol, options.AuthMechanisms);
        foreach (var listener in options.Bindings)
        {
            var edge = new BindingEdge(
                listener.Name, ManageSieveDriver.Protocol, listener.Endpoints, listener.Tls, listener.ProxyProtocolFrom,
                ConnectionTimeout: null, options.PreAuthenticatedConnectionTimeout, slots)
            {
                Scope = Scope,
                Sources = new SourceRules { PerSource = EdgeEndpoints.LimitOf(options.MaxConnectionFromSingleIP) },
            };
            var takesPasswords = EdgeEndpoints.HasPasswordMechanism(mechanisms)
                && (options.LoginType == LoginType.PlainTextLogin || (canTls && listener.Tls != BindingTls.None));
            yield return new(
                edge, new(mechanisms, takesPasswords, names => Session(listener, names)),
                options.AuthenticatedConnectionTimeout, EdgeEndpoints.LimitOf(options.MaxConnectionsPerUser));
        }

        ManageSieveOptions Session(AccessBindingOptions listener, ImmutableArray<string> names) => new()
        {
            LoginType = options.LoginType,
            OffersStartTls = canTls && listener.Tls == BindingTls.StartTls,
            Mechanisms = names,
            CreateSaslExchange = sasl.Exchanges(ManageSieveDriver.Protocol, names),
            MaxLogonFailures = options.MaxLogonFailures,
        };
    }

    public override IProtocolDriver Open(ISessionTurns turns, EdgeServices services)
    {
        var connection = turns.Connection;
        var session = new ManageSieveSession(
            Rules.Current(services), isTlsActive: connection.Tls is not null, connection.BindingFor(
                Session.Mechanisms))
        {
            Doors = services.Doors.Use.Offer,
            MayForward = connection.IsTrusted,
        };
        return new ManageSieveDriver(turns, session, this, services);
    }
}
