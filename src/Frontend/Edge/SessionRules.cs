using System.Collections.Frozen;
using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Edge;

/// <summary>
/// A listener's session options for each state of the host. SCRAM is left out while some of its users have no SCRAM
/// credentials, or a door needs their passwords. The token mechanisms are offered only while a login provider issues
/// tokens for mail.
/// </summary>
/// <param name="takesPasswords">False if a client would have no way to log in without SCRAM.</param>
/// <param name="create">Returns the options for a list of mechanisms.</param>
internal sealed class SessionRules<TOptions>(
    ImmutableArray<string> mechanisms, bool takesPasswords, Func<ImmutableArray<string>, TOptions> create)
    where TOptions : class
{
    private readonly TOptions?[] _variants = new TOptions?[4];

    /// <summary>The options with SCRAM and without tokens.</summary>
    public TOptions Usual => Of(withScram: true, withTokens: false);

    /// <param name="users">The users allowed on the listener, or null for all.</param>
    public TOptions Current(EdgeServices services, FrozenSet<string>? users = null) => Of(
        withScram: !takesPasswords || !(services.Login.WithoutKeys.IsAnyIn(users) || services.Doors.Use.HasAny),
        services.Login.Providers.IssuesTokens);

    private TOptions Of(bool withScram, bool withTokens)
    {
        var index = (withScram ? 0 : 1) + (withTokens ? 2 : 0);
        return _variants[index] ??= Create(withScram, withTokens);
    }

    private TOptions Create(bool withScram, bool withTokens)
    {
        var offered = withScram ? mechanisms : SaslMechanisms.WithoutScram(mechanisms);
        if (!withTokens)
        {
            offered = offered.RemoveAll(static name => SaslMechanisms.SendsToken(name));
        }

        return create(offered);
    }
}
