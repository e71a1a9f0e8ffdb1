using System.Collections.Immutable;
using System.Globalization;

namespace MailCluster.Shared.Doors;

/// <summary>How the old server learns a client's address. The names are stored.</summary>
internal enum ClientAddressTransfer
{
    None,

    /// <summary>Dovecot's extensions: ID in IMAP, and XCLIENT in POP3 and ManageSieve.</summary>
    Xclient,

    /// <summary>Version 2 of HAProxy's PROXY protocol.</summary>
    Proxy,
}

/// <summary>The servers of the old system, to which a domain's logins are passed on (decision 111).</summary>
internal sealed record Door(DoorServer Imap, DoorServer? Pop3, DoorServer? Sieve)
{
    public const int DefaultConnectionsMax = 10_000;

    /// <summary>The name that the certificates must have, if it is not that of their server.</summary>
    public string? TlsName { get; init; }

    /// <summary>SHA-256 fingerprints in lower-case hexadecimal. If there are any, they replace the CAs.</summary>
    public ImmutableArray<string> Pins { get; init; } = [];

    public ClientAddressTransfer ClientAddress { get; init; } = ClientAddressTransfer.Xclient;

    public bool KeepsPasswords { get; init; }

    /// <summary>The connections that each node may have to each of the servers.</summary>
    public int ConnectionsMax { get; init; } = DefaultConnectionsMax;

    public IEnumerable<DoorServer> Servers => new[] { Imap, Pop3, Sieve }.OfType<DoorServer>();

    /// <summary>The form in the store: pairs of name=value, separated by spaces.</summary>
    public string Stored => string.Create(
        CultureInfo.InvariantCulture,
        $"imap={Imap} pop3={Pop3} sieve={Sieve} name={TlsName} pins={string.Join(',', Pins)} "
        + $"address={ClientAddress} keep={KeepsPasswords} max={ConnectionsMax}");

    public static Door FromStored(string stored)
    {
        var values = stored.Split(' ').Select(static pair => pair.Split('=', 2))
            .ToDictionary(static pair => pair[0], static pair => pair[1]);
        return new(Server(DoorServer.Imap)!, Server(DoorServer.Pop3), Server(DoorServer.Sieve))
        {
            TlsName = values["name"] is { Length: > 0 } name ? name : null,
            Pins = [.. values["pins"].Split(',', StringSplitOptions.RemoveEmptyEntries)],
            ClientAddress = Enum.Parse<ClientAddressTransfer>(values["address"]),
            KeepsPasswords = bool.Parse(values["keep"]),
            ConnectionsMax = int.Parse(values["max"], CultureInfo.InvariantCulture),
        };

        DoorServer? Server(string protocol) =>
            DoorServer.TryParse(protocol, values[protocol], out var server) ? server : null;
    }

    /// <summary>Returns null if the door has no such server. IMAP checks the passwords of SMTP too.</summary>
    public DoorServer? ServerFor(string protocol) => protocol switch
    {
        DoorServer.Pop3 => Pop3,
        DoorServer.Sieve => Sieve,
        _ => Imap,
    };
}
