using System.Text.RegularExpressions;
using MimeKit.Utils;

namespace MailCluster.Jmap.Emails;

/// <summary>Reads an "email" that a user has pasted together with a name, as mail clients show it.</summary>
internal static partial class PastedAddress
{
    /// <summary>Returns the text as the address, unless it is exactly one address with text around it.</summary>
    public static (string Name, string Email) Split(string text)
    {
        text = InvisibleMarks().Replace(text, "");
        if (BareAddress().Match(text) is { Success: true } bare)
        {
            return ("", bare.Groups["email"].Value);
        }

        var match = NameAndAddress().Match(text);
        var name = match.Groups["name"].Value.Trim();
        var email = match.Groups["email"].Value;
        var isQuoted = name is ['"', .., '"'] && name.AsSpan().Count('"') == 2;
        var mayBeList = name.AsSpan().ContainsAny('@', '＠') && !isQuoted && name != email;
        if (!match.Success || mayBeList)
        {
            return ("", text);
        }

        return (isQuoted ? MimeUtils.Unquote(name) : name, email);
    }

    [GeneratedRegex(@"\A(?<name>[^<>]*)<\s*(?i:mailto:)?(?<email>[^<>@\s]+@[^<>@\s]+)\s*>[\s,;]*\z")]
    private static partial Regex NameAndAddress();

    [GeneratedRegex(@"\A\s*(?i:mailto:)?(?<email>[^<>@\s,;:]+@[^<>@\s,;]+)[\s,;]*\z")]
    private static partial Regex BareAddress();

    /// <summary>Matches zero-width spaces and marks of direction. The joiners can belong to an address.</summary>
    [GeneratedRegex(@"[\u200B\u200E\u200F\u202A-\u202E\u2066-\u2069\uFEFF]")]
    private static partial Regex InvisibleMarks();
}
