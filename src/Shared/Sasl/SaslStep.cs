using System.Collections.Immutable;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Sasl;

/// <summary>
/// The next step of a SASL exchange. The driver, which does the session's I/O, answers a <see cref="Question"/> through
/// <see cref="ISaslExchange.Answer"/>. The client's response to a <see cref="Challenge"/> goes to
/// <see cref="ISaslExchange.Respond"/>.
/// </summary>
public abstract record SaslStep
{
    private SaslStep()
    {
    }

    /// <summary>
    /// Data to send to the client, before base64 encoding. An empty challenge asks for its first message.
    /// </summary>
    public sealed record Challenge(ReadOnlyMemory<byte> Octets) : SaslStep;

    /// <summary>A request to the driver, which has access to the user directory and the security contexts.</summary>
    public abstract record Question : SaslStep;

    /// <summary>
    /// Requests a password check for PLAIN or LOGIN. An empty authorization identity means the user's own.
    /// </summary>
    public sealed record CheckPassword(string AuthorizationIdentity, string User, string Password) : Question;

    /// <summary>Requests the check of an OAuth access token. The answer is <see cref="SaslAnswer.Account"/>.</summary>
    /// <param name="User">The mailbox that the client has named, or null. The token decides who the person is.</param>
    internal sealed record CheckToken(string? User, string Token) : Question
    {
        public override string ToString() => $"{nameof(CheckToken)} {User}";
    }

    /// <summary>
    /// Requests a user's SCRAM credentials. For an unknown user, the driver returns decoy credentials that are marked
    /// as such (RFC 5802 §9).
    /// </summary>
    public sealed record FindKeys(string User) : Question
    {
        /// <summary>Empty if the client has sent none.</summary>
        internal string AuthorizationIdentity { get; init; } = "";
    }

    /// <summary>
    /// Passes an NTLM or GSSAPI token to this exchange's security context. The answer is
    /// <see cref="SaslAnswer.ContextContinues"/>, <see cref="SaslAnswer.ContextEstablished"/> or
    /// <see cref="SaslAnswer.TokenRefused"/>.
    /// </summary>
    /// <param name="IsFirst">Whether to create a new context and discard that of any earlier exchange.</param>
    public sealed record AcceptToken(SaslPackage Package, ReadOnlyMemory<byte> Token, bool IsFirst) : Question;

    /// <summary>
    /// Requests GSS_Wrap without confidentiality (RFC 2743 §2.3.3). The answer is <see cref="SaslAnswer.Octets"/> or
    /// <see cref="SaslAnswer.TokenRefused"/>.
    /// </summary>
    public sealed record Wrap(ReadOnlyMemory<byte> Octets) : Question;

    /// <summary>Requests GSS_Unwrap (RFC 2743 §2.3.4). The answers are the same as for <see cref="Wrap"/>.</summary>
    public sealed record Unwrap(ReadOnlyMemory<byte> Token) : Question;

    /// <summary>
    /// Looks up the account of a user whom NTLM or GSSAPI has authenticated. The answer is
    /// <see cref="SaslAnswer.Account"/>.
    /// </summary>
    public sealed record FindAccount(string Address) : Question
    {
        /// <summary>Empty if the client has sent none, or has named itself.</summary>
        internal string AuthorizationIdentity { get; init; } = "";
    }

    /// <summary>
    /// The client is authenticated. SMTP and POP3 cannot send data with a success reply, so any final data, such as
    /// SCRAM's server signature, has already been sent as a challenge (RFC 4954 §4, RFC 5034 §4).
    /// </summary>
    public sealed record Succeeded(SaslIdentity Identity) : SaslStep;

    public sealed record Failed(SaslFailure Why) : SaslStep
    {
        internal LoginObstacle Obstacle { get; private init; }

        /// <summary>Returns a failure that does not count as a guess.</summary>
        internal static Failed Uncounted(LoginObstacle obstacle) => new(SaslFailure.Temporary) { Obstacle = obstacle };
    }
}

/// <summary>The authentication protocol of a security context.</summary>
public enum SaslPackage
{
    /// <summary>NTLM, as specified in [MS-NLMP].</summary>
    Ntlm,

    /// <summary>
    /// Kerberos (RFC 4121), directly or through SPNEGO (RFC 4178). Any other negotiated protocol is rejected.
    /// </summary>
    Kerberos,
}

/// <summary>An authenticated user.</summary>
public sealed record SaslIdentity(AccountId Account, TenantId Tenant, string Address)
{
    /// <summary>The tenant's name at the time of the login, for logs.</summary>
    internal string TenantName { get; init; } = "";

    /// <summary>The switches that were off at the time of the login.</summary>
    internal UserSwitches SwitchedOff { get; init; }

    /// <summary>A move from or to another server had closed the mailbox at the time of the login.</summary>
    internal bool IsClosed { get; init; }

    /// <inheritdoc cref="AccountState.IsLocked"/>
    internal bool IsLocked { get; init; }

    /// <summary>The number of the app password used for the login; null if none was used.</summary>
    public int? AppPassword { get; init; }

    /// <summary>The login has used the password of a webmail session.</summary>
    internal bool IsWebmail { get; init; }

    /// <summary>The main password at the time of the login. Null after NTLM, Kerberos or a token.</summary>
    internal PasswordStamp? Password { get; init; }

    /// <summary>After a login with a token, the user's id at the login provider.</summary>
    internal string? ProviderSubject { get; init; }

    /// <summary>The void time at a login by token or webmail, in Unix milliseconds. A later one ends it.</summary>
    internal long VoidBefore { get; init; }

    /// <summary>The old server that has checked the password, or null if it was checked here.</summary>
    internal Doors.DoorServer? PassedTo { get; init; }

    /// <summary>The other mailbox that the login opens, or null. All other members describe the person.</summary>
    internal Delegation? Delegation { get; init; }

    /// <summary>The name for the mailbox that the driver has admitted, such as the user's own login name.</summary>
    internal string? MailboxName { get; init; }

    /// <summary>The mailbox that the login opens.</summary>
    internal MailboxId Mailbox => (Delegation?.Account ?? Account).Mailbox;

    /// <summary>Ignores the state of the account at the time of the login.</summary>
    public bool Equals(SaslIdentity? other) => other is not null
        && (Account, Tenant, Address, AppPassword) == (other.Account, other.Tenant, other.Address, other.AppPassword);

    public override int GetHashCode() => Account.GetHashCode();
}

public enum SaslFailure
{
    /// <summary>
    /// The user is unknown or suspended, or the password is wrong (535 5.7.8). Only the log says which.
    /// </summary>
    BadCredentials,

    /// <summary>The response does not follow the mechanism's grammar (501 5.5.2).</summary>
    Malformed,

    /// <summary>The store is unavailable (454 4.7.0).</summary>
    Temporary,
}

public abstract record SaslAnswer
{
    private SaslAnswer()
    {
    }

    /// <summary>Returns the user whom the answer accepts, or for SCRAM will accept after the proof.</summary>
    internal SaslIdentity? FindUser() => this switch
    {
        PasswordAccepted accepted => accepted.Identity,
        Keys keys => keys.Identity,
        Account account => account.Identity,
        _ => null,
    };

    /// <summary>Replaces the result of <see cref="FindUser"/>. Null gives the answer to a wrong password.</summary>
    internal SaslAnswer WithUser(SaslIdentity? user) => this switch
    {
        Keys keys => keys with { Identity = user },
        Account => new Account(user),
        _ => user is null ? new PasswordRefused() : new PasswordAccepted(user),
    };

    public sealed record PasswordAccepted(SaslIdentity Identity) : SaslAnswer;

    public sealed record PasswordRefused : SaslAnswer;

    /// <param name="Identity">
    /// Null for decoy credentials. The exchange then continues and fails at its last step.
    /// </param>
    public sealed record Keys(ScramKeys Value, SaslIdentity? Identity) : SaslAnswer
    {
        /// <summary>
        /// The user's app passwords. They have the same salt and iteration count as the main credentials.
        /// </summary>
        public ImmutableArray<AppPassword> AppPasswords { get; init; } = [];

        internal LoginObstacle Obstacle { get; init; }
    }

    /// <param name="Token">The token to send to the client. Its response goes to the same security context.</param>
    public sealed record ContextContinues(ReadOnlyMemory<byte> Token) : SaslAnswer;

    /// <param name="Token">The last token to send to the client; empty if there is none.</param>
    /// <param name="Name">The authenticated name: "DOMAIN\user" for NTLM, "user@REALM" for Kerberos.</param>
    public sealed record ContextEstablished(ReadOnlyMemory<byte> Token, string Name) : SaslAnswer;

    /// <summary>
    /// The password is wrong, the ticket is for another service, or the token is malformed or replayed.
    /// </summary>
    public sealed record TokenRefused : SaslAnswer;

    /// <summary>The result of Wrap or Unwrap.</summary>
    public sealed record Octets(ReadOnlyMemory<byte> Value) : SaslAnswer;

    /// <param name="Identity">Null if the user does not exist or is not allowed to log in.</param>
    public sealed record Account(SaslIdentity? Identity) : SaslAnswer
    {
        /// <summary>Explains to the operator why a token was refused.</summary>
        internal string? Refusal { get; init; }

        /// <summary>The token has only expired. Clients find that out by trying, so no limit counts it.</summary>
        internal bool IsExpired { get; init; }
    }

    public sealed record Unavailable : SaslAnswer
    {
        internal LoginObstacle Obstacle { get; init; }
    }
}

/// <summary>A SASL exchange in progress. It does no I/O; the session passes it all input.</summary>
public interface ISaslExchange
{
    /// <param name="initialResponse">
    /// The decoded initial response: null if the client sent none (RFC 4954 §4), and empty if it sent "=".
    /// </param>
    SaslStep Begin(ReadOnlyMemory<byte>? initialResponse);

    /// <param name="response">The client's response, decoded from base64.</param>
    SaslStep Respond(ReadOnlyMemory<byte> response);

    SaslStep Answer(SaslAnswer answer);
}
