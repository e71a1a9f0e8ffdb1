namespace MailCluster.Remote.Autoconfig;

/// <summary>An IMAP server that a domain announces. Port 143 uses STARTTLS, and any other port implicit TLS.</summary>
/// <param name="Host">In lower case, with A-labels.</param>
internal sealed record LocatedServer(string Host, int Port)
{
    public const int ImplicitTlsPort = 993;
    public const int StartTlsPort = 143;

    /// <summary>The login name, with the placeholders of autoconfig.</summary>
    public string LoginPattern { get; init; } = AutoconfigReader.WholeAddress;

    /// <summary>
    /// Only DNS names the server, and it is outside the domain. A forged answer could lead anywhere, so the user must
    /// confirm the server before it gets the password (RFC 6186 §6).
    /// </summary>
    public bool NeedsConfirmation { get; init; }

    public static bool IsPortFor(int port, bool isImplicitTls) =>
        port is > 0 and <= ushort.MaxValue && isImplicitTls == (port != StartTlsPort);

    public string LoginOf(string address) => AutoconfigReader.Fill(LoginPattern, address);
}
