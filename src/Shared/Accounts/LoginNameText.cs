using System.Buffers;

namespace MailCluster.Shared.Accounts;

/// <summary>
/// The syntax of a login name, such as "web12p3". It has only ASCII, so every mechanism and client sends it unchanged.
/// It lacks the characters of addresses, master logins, Windows domains and HTTP Basic, so it has only one reading.
/// </summary>
internal static class LoginNameText
{
    public const int LengthMax = 128;

    public const int PerUserMax = 20;

    public static readonly string Rule = FormattableString.Invariant(
        $"A login name has up to {LengthMax} ASCII letters, digits or {Punctuation}, and does not begin with a dot.");

    private const string Punctuation = ".-_+%#$=!~&'";

    private static readonly SearchValues<char> Allowed =
        SearchValues.Create("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789" + Punctuation);

    /// <summary>Returns the name in lower case, or null if it is not valid.</summary>
    public static string? Fold(string name)
    {
        var isValid = name is { Length: <= LengthMax } and [not '.', ..] && !name.AsSpan().ContainsAnyExcept(Allowed);
        return isValid ? name.ToLowerInvariant() : null;
    }
}
