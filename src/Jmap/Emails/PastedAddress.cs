using System.Text.RegularExpressions;
using MimeKit.Utils;

namespace MailCluster.Jmap.Emails;

/// <summary>Reads an "email" that a user has pasted together with a name, as mail clients show it.</summary>
internal static partial class PastedAddress
{
    /// <summary>Returns the text as the address, unless it is exactly one address in angle brackets.</summary>
    public static (string Name, string Email) Split(string text)
    {
        var match = NameAndAddress().Match(text);
        var name = match.Groups["name"].Value.Trim();
        var email = match.Groups["email"].Value;
        var isQuoted = name is ['"', .., '"'] && name.AsSpan().Count('"') == 2;
        var mayBeList = name.Contains('@') && !isQuoted && name != email;
        if (!match.Success || mayBeList)
        {
            return ("", text);
        }

        return (isQuoted ? MimeUtils.Unquote(name) : name, email);
    }

    [GeneratedRegex(@"\A(?<name>[^<>]*)<\s*(?:mailto:)?(?<email>[^<>@\s]+@[^<>@\s]+)\s*>[\s,;]*\z")]
    private static partial Regex NameAndAddress();
}
