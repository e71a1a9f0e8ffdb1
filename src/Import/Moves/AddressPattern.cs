using System.Text.RegularExpressions;

namespace MailCluster.Import.Moves;

/// <summary>Fills an address into a path or login name, with Dovecot's variables %u, %n and %d.</summary>
internal static partial class AddressPattern
{
    /// <summary>Returns whether the pattern has only known variables, and differs from user to user.</summary>
    public static bool IsValid(string pattern) =>
        Variable().Matches(pattern).Select(static match => match.Value).ToList() is var used
        && used.All(static each => each is "%u" or "%n" or "%d" or "%%")
        && used.Exists(static each => each is "%u" or "%n");

    public static string Fill(string pattern, string address)
    {
        var at = address.LastIndexOf('@');
        return Variable().Replace(pattern, match => match.Value switch
        {
            "%u" => address,
            "%n" => address[..at],
            "%d" => address[(at + 1)..],
            _ => "%",
        });
    }

    /// <summary>Matches the path that the pattern gives for any address, and the Maildir++ folders in it.</summary>
    public static Regex ToRegex(string pattern) => new(
        "^" + Variable().Replace(Regex.Escape(pattern), static match => match.Value switch
        {
            "%u" => "[^/]+@[^/]+",
            "%n" => "[^/]+",
            "%d" => @"[^/.]+\.[^/]+",
            _ => "%",
        }) + @"(/\.[^/]+)?$");

    [GeneratedRegex("%.?")]
    private static partial Regex Variable();
}
