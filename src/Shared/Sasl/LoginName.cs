using MailCluster.Shared.Text;

namespace MailCluster.Shared.Sasl;

/// <summary>The person who logs in, and the mailbox that the person wants to open.</summary>
/// <param name="Mailbox">Null if the client has named none. It may be the person's own.</param>
internal readonly record struct LoginName(string Person, string? Mailbox)
{
    /// <summary>The user name and the authorization identity name different mailboxes.</summary>
    public bool IsContradictory { get; private init; }

    /// <summary>Reads a user name, which may be "mailbox*person", and a SASL authorization identity.</summary>
    public static LoginName Of(string user, string authorizationIdentity)
    {
        var (person, named) = Split(user);
        if (authorizationIdentity.Length == 0 || IsSame(authorizationIdentity, person))
        {
            return new(person, named);
        }

        var wanted = Split(authorizationIdentity).Mailbox ?? authorizationIdentity;
        return new(person, named ?? wanted) { IsContradictory = named is not null && !IsSame(named, wanted) };
    }

    /// <summary>Returns the names in a request, or null. NTLM and GSSAPI reveal them only in their last step.</summary>
    public static LoginName? In(SaslStep.Question question) => question switch
    {
        SaslStep.CheckPassword check => Of(check.User, check.AuthorizationIdentity),
        SaslStep.FindKeys find => Of(find.User, find.AuthorizationIdentity),
        SaslStep.FindAccount find => Of(find.Address, find.AuthorizationIdentity),
        SaslStep.CheckToken { User: { } user } => Of(user, ""),
        _ => null,
    };

    /// <summary>Returns the request that checks only the person's credentials.</summary>
    public SaslStep.Question ForPerson(SaslStep.Question question) => question switch
    {
        _ when Mailbox is null => question,
        SaslStep.CheckPassword check => new SaslStep.CheckPassword("", Person, check.Password),
        SaslStep.FindKeys => new SaslStep.FindKeys(Person),
        SaslStep.CheckToken check => check with { User = Person },
        _ => new SaslStep.FindAccount(Person),
    };

    /// <summary>A token proves who the person is, so any other name beside it is that of a mailbox.</summary>
    public LoginName WithProvenPerson(string address) =>
        IsSame(Person, address) ? this : new(address, Person) { IsContradictory = Mailbox is not null };

    /// <summary>
    /// Splits at the first "*" after the first "@". The local part of a user may contain "*" but not "@", and a domain
    /// contains neither, so no user's address is split and every pair of addresses has one reading.
    /// </summary>
    private static (string Person, string? Mailbox) Split(string name) =>
        name.IndexOf('@', StringComparison.Ordinal) is > 0 and var at && name.IndexOf('*', at) is > 0 and var star
            && star < name.Length - 1 ? (name[(star + 1)..], name[..star]) : (name, null);

    private static bool IsSame(string one, string other) =>
        one.Equals(other, StringComparison.OrdinalIgnoreCase)
        || DomainName.FoldAddress(one) == DomainName.FoldAddress(other);
}
