using MailCluster.Remote.OAuth;
using MailKit.Net.Imap;
using MailKit.Security;

namespace MailCluster.Import.Imap;

/// <summary>The credentials of one account on the old IMAP server: a password, or OAuth tokens that expire.</summary>
/// <param name="tokens">If set, the login uses OAuth instead of the password.</param>
internal sealed class ImapCredentials(ImapServer server, string user, string password, IAccessTokens? tokens)
{
    private string? _token;
    private string? _refusedToken;
    private SaslMechanism? _tokenMechanism;

    public string User => user;

    /// <summary>Returns whether the name is this account's. A master login has the form "user*master".</summary>
    public bool IsUser(string name) => name == user || name == user.Split('*')[0];

    /// <summary>Obtains the access token for the next login, if OAuth is used.</summary>
    /// <exception cref="OAuthException">There is no access token.</exception>
    public async Task PrepareAsync(CancellationToken cancellationToken)
    {
        if (tokens is not null)
        {
            _token = await tokens.GetAsync(_refusedToken, cancellationToken);
        }
    }

    public Task AuthenticateAsync(ImapClient client, CancellationToken cancellationToken)
    {
        if (_token is null)
        {
            return client.AuthenticateAsync(user, password, cancellationToken);
        }

        _tokenMechanism = MechanismFor(client, _token);
        return client.AuthenticateAsync(_tokenMechanism, cancellationToken);
    }

    /// <summary>Sends the password once. MailKit would try a wrong one with every mechanism in turn.</summary>
    public Task AuthenticateOnceAsync(ImapClient client, CancellationToken cancellationToken)
    {
        if (client.AuthenticationMechanisms.Contains("PLAIN"))
        {
            return client.AuthenticateAsync(new SaslMechanismPlain(user, password), cancellationToken);
        }

        // Without mechanisms, MailKit uses the command LOGIN.
        client.AuthenticationMechanisms.Clear();
        return client.AuthenticateAsync(user, password, cancellationToken);
    }

    /// <summary>Notes why a request has failed. If the server has refused the token, the next is a new one.</summary>
    public void Failed(Exception fault)
    {
        var isRefused = fault is AuthenticationException || ImapPacing.IsTokenExpired(fault);
        _refusedToken = isRefused ? _token : null;
    }

    /// <summary>Returns the mechanism with which <see cref="ImapMetadata"/> logs in on its own connection.</summary>
    public SaslMechanism ForSecondConnection()
    {
        if (_tokenMechanism is null)
        {
            return new SaslMechanismPlain(user, password);
        }

        _tokenMechanism.Reset();
        return _tokenMechanism;
    }

    /// <summary>XOAUTH2 comes first, because both Microsoft 365 and Gmail have it.</summary>
    private SaslMechanism MechanismFor(ImapClient client, string token)
    {
        if (client.AuthenticationMechanisms.Contains("XOAUTH2"))
        {
            return new SaslMechanismOAuth2(user, token);
        }

        if (client.AuthenticationMechanisms.Contains("OAUTHBEARER"))
        {
            return new SaslMechanismOAuthBearer(user, token);
        }

        throw new SourceFault($"{server} offers neither XOAUTH2 nor OAUTHBEARER. Log in with a password.");
    }
}
