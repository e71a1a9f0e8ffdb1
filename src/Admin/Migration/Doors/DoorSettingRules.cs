using MailCluster.Admin.Operations;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Migration.Doors;

/// <summary>Reads the settings of a door as the host has typed them.</summary>
internal static class DoorSettingRules
{
    private const int PinsMax = 8;
    private const int PinLength = 64;
    private const int ConnectionsMax = 60_000;

    public static Outcome<Door> Read(DoorSettings settings)
    {
        if (!DoorServer.TryParse(DoorServer.Imap, settings.Imap, out var imap))
        {
            return Refusal.Invalid("The IMAP server", "Use imaps://host:993, or imap://host:143 for STARTTLS.");
        }

        DoorServer? pop3 = null;
        if (settings.Pop3 is not null && !DoorServer.TryParse(DoorServer.Pop3, settings.Pop3, out pop3))
        {
            return Refusal.Invalid("The POP3 server", "Use pop3s://host:995, or pop3://host:110 for STLS.");
        }

        DoorServer? sieve = null;
        if (settings.Sieve is not null && !DoorServer.TryParse(DoorServer.Sieve, settings.Sieve, out sieve))
        {
            return Refusal.Invalid("The ManageSieve server", "Use sieve://host:4190.");
        }

        var name = settings.TlsName is null ? null : DomainName.ToAscii(settings.TlsName.Trim().TrimEnd('.'));
        if (name is not null && Uri.CheckHostName(name) != UriHostNameType.Dns)
        {
            return Refusal.Invalid("The TLS name", "Use a host name, such as imap.example.net.");
        }

        string[] pins = [.. (settings.Pins ?? []).Select(NormalizePin).Distinct().Order(StringComparer.Ordinal)];
        if (pins.Length > PinsMax || !Array.TrueForAll(pins, IsPin))
        {
            return Refusal.Invalid(
                "The list of pins",
                $"Name up to {PinsMax} SHA-256 fingerprints, as \"openssl x509 -fingerprint -sha256\" prints them.");
        }

        var wanted = settings.ClientAddress ?? nameof(ClientAddressTransfer.Xclient);
        var transfers = Array.FindAll(
            Enum.GetValues<ClientAddressTransfer>(),
            one => one.ToString().Equals(wanted, StringComparison.OrdinalIgnoreCase));
        if (transfers is not [var transfer])
        {
            return Refusal.Invalid("The way to pass on the client's address", "Use xclient, proxy or none.");
        }

        if (settings.MaxConnections is < 1 or > ConnectionsMax)
        {
            return Refusal.Invalid("The limit of connections", $"Use a number from 1 to {ConnectionsMax}.");
        }

        return new Door(imap, pop3, sieve)
        {
            TlsName = name,
            Pins = [.. pins],
            ClientAddress = transfer,
            KeepsPasswords = settings.KeepPasswords,
            ConnectionsMax = settings.MaxConnections ?? Door.DefaultConnectionsMax,
        };
    }

    /// <summary>OpenSSL prints "sha256 Fingerprint=AB:CD:…", and browsers separate the bytes with spaces.</summary>
    private static string NormalizePin(string? pin) =>
        string.Concat((pin ?? "").Split('=')[^1].Where(static c => c != ':' && !char.IsWhiteSpace(c)))
            .ToLowerInvariant();

    private static bool IsPin(string pin) => pin.Length == PinLength && pin.All(char.IsAsciiHexDigit);
}
