namespace MailCluster.Remote.Ldap;

/// <summary>Explains the Windows error codes ([MS-ERREF] §2.2) in Active Directory's diagnostic messages.</summary>
internal static class ActiveDirectoryCodes
{
    /// <summary>A refused bind has its reason after "data", and other errors start with their code.</summary>
    private static readonly (string Mark, string Meaning)[] Known =
    [
        ("data 525", "the account does not exist"),
        ("data 52e", "the name or the password is wrong"),
        ("data 52f", "a restriction of the account, such as the group Protected Users, forbids this login"),
        ("data 530", "the account may not log in at this time"),
        ("data 531", "the account may not log in from this computer"),
        ("data 532", "the password has expired"),
        ("data 533", "the account is disabled"),
        ("data 569", "the account lacks the right to log in over the network"),
        ("data 701", "the account has expired"),
        ("data 773", "the password must be changed first"),
        ("data 775", "the account is locked out"),
        ("000004DC:", "the server allows no anonymous search, so give a bind account"),
        ("00002028:", "the server requires a stronger kind of login"),
    ];

    /// <summary>Returns null if the message has no known code.</summary>
    public static string? MeaningOf(string diagnostic) =>
        Array.Find(Known, code => diagnostic.Contains(code.Mark, StringComparison.OrdinalIgnoreCase)).Meaning;
}
