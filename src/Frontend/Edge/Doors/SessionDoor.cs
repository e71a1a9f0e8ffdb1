using System.Net;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Edge.Doors;

/// <summary>
/// Passes one connection's login attempts on. It keeps the connection to the old server while our own limits decide
/// whether the session may begin.
/// </summary>
internal sealed class SessionDoor(ISessionTurns session, string protocol, DoorLogins logins)
{
    private readonly Lock _gate = new();
    private Passage? _passage;
    private bool _isAbandoned;

    /// <summary>The old server's reply to the last login, or null unless the session can be passed on.</summary>
    public DoorResult? Accepted => _passage?.Login;

    /// <summary>Why the last login has failed, or null.</summary>
    public string? Problem { get; private set; }

    /// <inheritdoc cref="DoorAnswer.IsGuess"/>
    public bool IsGuess { get; private set; }

    /// <summary>Returns null if the login is checked here.</summary>
    /// <param name="isUtf8">See <see cref="DoorLogin.IsUtf8"/>.</param>
    public async ValueTask<DoorAnswer?> AskAsync(SaslStep.Question question, bool isUtf8)
    {
        Drop();
        var answer = await logins.AskAsync(protocol, question, Describe, session.Connection.Gone).ConfigureAwait(false);
        Problem = answer?.Detail;
        IsGuess = answer?.IsGuess == true;
        lock (_gate)
        {
            _passage = answer?.Passage;
            if (_isAbandoned)
            {
                Drop();
            }
        }

        return answer;

        DoorLogin Describe(SaslStep.CheckPassword check)
        {
            var connection = session.Connection;
            var client = Plain(connection.LoginAddress, connection.Forwarded is null ? connection.Remote.Port : 0);
            var local = Plain(connection.Local.Address, connection.Local.Port);
            return new(check.User, check.Password, client, local) { IsUtf8 = isUtf8 };
        }
    }

    /// <summary>The caller must dispose of the result. It is null unless the session can be passed on.</summary>
    public Passage? Take()
    {
        lock (_gate)
        {
            var passage = _passage;
            _passage = null;
            return passage;
        }
    }

    /// <summary>Closes the connection to the old server, because the login has failed here.</summary>
    public void Drop() => Take()?.Dispose();

    public void Abandon()
    {
        lock (_gate)
        {
            _isAbandoned = true;
            Drop();
        }
    }

    /// <summary>Removes an IPv6 scope, and the mapping of an IPv4 client on a listener for both families.</summary>
    private static IPEndPoint Plain(IPAddress address, int port) =>
        new(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : new IPAddress(address.GetAddressBytes()), port);
}
