using System.Text.RegularExpressions;
using MailCluster.Actors.Accounts.Foreign;

namespace MailCluster.Import.Users;

/// <summary>
/// Interprets the password field of an export. If a placeholder or a hash were mistaken for the password, anyone who
/// can guess or read it could log in. Error messages never include the value.
/// </summary>
internal static partial class ExportedPassword
{
    public const string Plain = "PLAIN";

    /// <summary>The end of a warning that is true only for a user who is added.</summary>
    public const string NoPassword = "so the user gets no password";

    /// <summary>Returns the value as "{SCHEME}…" or "$…", or null if it is empty or unusable.</summary>
    /// <param name="scheme">The default scheme of the file format, or null if the value must name its own.</param>
    public static string? Read(string value, string? scheme, int line, string user, UserList list)
    {
        var trimmed = value.Trim();
        if (trimmed.Length == 0)
        {
            return null;
        }

        if (IsClear(trimmed) ? Mask().IsMatch(trimmed) : Locked().IsMatch(trimmed) || Placeholder().IsMatch(trimmed))
        {
            var kind = Locked().IsMatch(trimmed) ? "a locked hash" : "a placeholder";
            list.Warn(line, $"the password of {user} is {kind}, {NoPassword}");
            if (Locked().IsMatch(trimmed) || LockSign().IsMatch(trimmed))
            {
                list.LockedPasswords.Add(line);
            }

            return null;
        }

        if (ForeignPassword.LooksLikeHash(trimmed))
        {
            return IsClear(trimmed) ? value.TrimStart() : trimmed;
        }

        scheme = list.PasswordScheme ?? scheme;
        var fault = value.Contains('\uFFFD') ? "it has characters that were lost in a conversion between encodings"
            : list.PasswordScheme is not null || scheme != Plain ? null
            : UnmarkedHash().IsMatch(trimmed) || IsDesCrypt(trimmed)
                ? "it looks like a hash, but not of a scheme that is supported or that can be told from its form. "
                    + "Write {SCHEME} or {PLAIN} before it, or use --password-scheme"
            : SpreadsheetValue().IsMatch(trimmed)
                ? "it looks like a number or a formula that a spreadsheet wrote. Correct it, or write {PLAIN} before it"
            : StrayQuote().IsMatch(trimmed)
                ? "it has quotation marks that may not be part of it. Remove them, or write {PLAIN} before it"
            : null;
        if (fault is not null)
        {
            list.Fault(line, $"the password of {user}: {fault}");
            return null;
        }

        return scheme is null ? trimmed : $"{{{scheme}}}{(IsClear($"{{{scheme}}}") ? value : trimmed)}";
    }

    /// <summary>True if the value begins with a scheme for clear text.</summary>
    public static bool IsClear(string? password) => password is not null && ClearScheme().IsMatch(password);

    /// <summary>
    /// Detects a DES crypt hash: 13 characters, of which the last encodes only four bits. It also requires three
    /// capitals, which typed passwords rarely have.
    /// </summary>
    private static bool IsDesCrypt(string value) =>
        DesCrypt().IsMatch(value) && value.Count(char.IsAsciiLetterUpper) > 2 && value.Any(char.IsAsciiLetterLower);

    [GeneratedRegex(@"^\{(?:PLAIN|CLEAR|CLEARTEXT)\}", RegexOptions.IgnoreCase)]
    private static partial Regex ClearScheme();

    /// <summary>
    /// Matches a locked hash. passwd -l, Solaris, FreeBSD and cPanel add a prefix; people often use #.
    /// </summary>
    [GeneratedRegex(
        @"^(?:\{(?!PLAIN|CLEAR)[\w.-]+\})?(?:\*(?:LK|LOCKED)\*.+"
        + @"|(?:[!*#]+|(?:LOCKED|DISABLED)[:_ -]?)(?:\$[\w-]+\$.+|\{[\w.-]+\}.+|[0-9a-f]{32}|[0-9a-f]{64,})"
        + @"|!+(?:[./0-9a-z]{13}|[0-9a-f]{40}))$|^\{(?!PLAIN|CLEAR)[\w.-]+\}(?:[!*].*|x)$",
        RegexOptions.IgnoreCase)]
    private static partial Regex Locked();

    [GeneratedRegex(
        @"^(?:[-*•●·x#?!._–—]+|.*(?:\*\*\*|•••).*|\\N|\*[a-z]+\*|[<\[(][a-z /_-]+[>\])]|\[BLOB.*\]|""""|''"
        + @"|null|nil|none|n/?a|nan|np|undefined|unknown|empty|unset|not[ _]set|no[ _]password|hidden|redacted|masked"
        + @"|n\.a\.?|n\\a|\\\\N|#NULL#|not[ _]available|tbd|expired|suspended|blocked|inactive|deleted|removed"
        + @"|encrypted|unchanged|disabled|locked|true|false|#N/A|#[a-z/0]+[!?]|System\.[a-z.]+(?:\[\])?)$",
        RegexOptions.IgnoreCase | RegexOptions.NonBacktracking)]
    private static partial Regex Placeholder();

    /// <summary>Matches the placeholders that mean a lock, and not that the export hides the password.</summary>
    [GeneratedRegex(@"^(?:!+\*?|\*|\*LK\*|\*?(?:locked|disabled|blocked|suspended)\*?)$", RegexOptions.IgnoreCase)]
    private static partial Regex LockSign();

    [GeneratedRegex(@"^\{\w+\}[*•●]+$")]
    private static partial Regex Mask();

    /// <summary>
    /// Matches a value in SQL or typographic quotes, and the apostrophe that makes a spreadsheet treat a number or a
    /// formula as text.
    /// </summary>
    [GeneratedRegex(@"^(?:'.+'|[“”„‘’«].+[“”‘’»]|'(?:\d+|[-+=@].*))$")]
    private static partial Regex StrayQuote();

    /// <summary>Matches modular crypt formats, and digests of the usual sizes in hexadecimal or base64.</summary>
    [GeneratedRegex(
        @"^(?:(?:pbkdf2\w*|argon2|bcrypt\w*|scrypt|sha\d+|md5)?\$[\w,=-]+\$.{16,}|\$[PHS]\$.+"
        + @"|(?:pbkdf2|scrypt|sha\d+|md5)[:$].{16,}|SCRAM-SHA-\d+\$.+|(?:\*|0x|\\x|md5)?[0-9a-f]{32,}(?::.+)?"
        + @"|[a-z0-9+/]{22,}={1,2})$",
        RegexOptions.IgnoreCase | RegexOptions.NonBacktracking)]
    private static partial Regex UnmarkedHash();

    [GeneratedRegex("^[./0-9A-Za-z]{12}[.26AEIMQUYcgkosw]$")]
    private static partial Regex DesCrypt();

    [GeneratedRegex(@"^(?:\d(?:[.,]\d+)?E\+\d+|="".*"")$")]
    private static partial Regex SpreadsheetValue();
}
