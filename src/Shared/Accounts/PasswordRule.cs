namespace MailCluster.Shared.Accounts;

/// <summary>
/// The rule for the new passwords of users and administrators. It follows NIST SP 800-63B §5.1.1.2 (2017) in counting
/// code points, in refusing repetition and the login name, and in asking for no mixture of character types.
/// </summary>
/// <param name="Enforced">True if the host has set the rule. It then binds the API and the commands too.</param>
internal sealed record PasswordRule(int MinLength, bool Enforced)
{
    public const int LowestMinLength = 8;

    /// <summary>Generated passwords have this length, and must satisfy every rule.</summary>
    public const int HighestMinLength = 20;

    public static readonly PasswordRule Default = new(LowestMinLength, Enforced: false);

    /// <summary>Returns a sentence that says how to improve the password, or null if it satisfies the rule.</summary>
    public string? FaultOf(string login, string password)
    {
        if (password.EnumerateRunes().Count() < MinLength)
        {
            return FormattableString.Invariant($"Use at least {MinLength} characters.");
        }

        if (login.Split('@').Append(login).Contains(password, StringComparer.OrdinalIgnoreCase))
        {
            return "Do not use the login name or its domain.";
        }

        return password.EnumerateRunes().Distinct().Count() == 1 ? "Do not repeat a single character." : null;
    }
}
