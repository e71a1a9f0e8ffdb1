namespace MailCluster.Import.Users;

/// <summary>Reads the names under which users logged in at the old server, for <see cref="Option"/>.</summary>
internal static class LoginNameColumns
{
    public const string Option = "--login-names";

    public static readonly string[] Names =
        ["loginname", "loginnames", "login", "username", "user", "samaccountname"];

    private static readonly char[] Separators = [',', ';', '|', '\r', '\n'];

    /// <summary>Returns the names in a cell. A value with "@" is an address, which needs no login name.</summary>
    public static IEnumerable<string> Read(string cell) =>
        cell.Split(Separators, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Where(static name => !name.Contains('@'));
}
