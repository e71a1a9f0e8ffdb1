namespace MailCluster.Remote.Ldap;

/// <summary>A directory server cannot be used. The message is meant for the tenant's administrator.</summary>
internal sealed class LdapException(string message) : Exception(message)
{
    private const int QuoteLengthMax = 300;

    /// <summary>The result with which the server ended a search. The connection is still usable then.</summary>
    public LdapCode? Code { get; init; }

    /// <summary>No other server may be tried, because this one may have checked a password.</summary>
    public bool IsFinal { get; init; }

    /// <summary>Makes a server's text safe for a log, a terminal and the store.</summary>
    public static string Quote(string text)
    {
        text = text.TrimEnd('\0', '\n', ' ');
        var shown = string.Concat(text.EnumerateRunes().Take(QuoteLengthMax)
            .Select(static rune => System.Text.Rune.IsControl(rune) ? "\uFFFD" : rune.ToString()));
        return shown.Length < text.Length ? shown + "…" : shown;
    }
}
