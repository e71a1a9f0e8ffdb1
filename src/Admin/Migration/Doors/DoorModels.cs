using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Shared.Doors;

namespace MailCluster.Admin.Migration.Doors;

internal sealed record DoorSettings(
    [property: Description("The IMAP server: imaps://host:993, or imap://host:143 for STARTTLS")] string Imap,
    [property: Description("The POP3 server: pop3s://host:995, or pop3://host:110 for STLS")] string? Pop3 = null,
    [property: Description("The ManageSieve server: sieve://host:4190")] string? Sieve = null,
    [property: Description("The name that the certificates must have, if it is not the server's")]
    string? TlsName = null,
    [property: Description("SHA-256 fingerprints of the certificates to accept, instead of a check by name and CA")]
    IReadOnlyList<string>? Pins = null,
    [property: Description("How the servers learn the client's address: xclient (the default), proxy or none")]
    string? ClientAddress = null,
    [property: Description("Stores a password that the old server has accepted as the user's password here")]
    bool KeepPasswords = false,
    [property: Description("The connections that each node may have to each server. Default: 10000")]
    int? MaxConnections = null)
{
    public static DoorSettings Of(Door door) => new(
        door.Imap.ToString(), door.Pop3?.ToString(), door.Sieve?.ToString(), door.TlsName, door.Pins,
        door.ClientAddress.ToString().ToLowerInvariant(), door.KeepsPasswords, door.ConnectionsMax);
}

internal sealed record DoorRequest(
    [property: Description("At most 1000 hosted domains")] IReadOnlyList<string> Domains,
    DoorSettings Door,
    [property: Description("Saves the door even if one of its servers cannot be reached now")] bool Force = false);

internal sealed record DoorRemovalRequest(
    [property: Description("At most 1000 hosted domains")] IReadOnlyList<string> Domains,
    [property: Description("Removes the doors even if users still work at the old server")] bool Force = false);

internal sealed record DoorView(
    DoorSettings Door,
    [property: Description("The number of domains that have this door")] long Domains,
    [property: Description("Up to ten of those domains")] IReadOnlyList<string> FirstDomains);

internal sealed record DoorsView(IReadOnlyList<DoorView> Items);

internal sealed record DoorServerView(
    string Server,
    [property: Description("Why logins cannot be passed on to the server, or null")] string? Problem);

internal sealed record DoorCheckView(DoorSettings Door, IReadOnlyList<DoorServerView> Servers);

internal sealed record UserDoorInfo(
    [property: Description("The user's domain has a door")] bool HasDoor,
    bool KeepsPasswords,
    [property: Description(
        "How the last password that the old server accepted compares with the one here: unknown, same, kept or differs")]
    string Password,
    [property: Description("The user's connections to the old server on all nodes, including logins in progress")]
    int PassedSessions,
    [property: Description("The running nodes that did not answer. They may have further sessions")] int SilentNodes)
{
    /// <summary>The kind of the question whose argument is an account's id, and whose answer is a count.</summary>
    public const string Question = "passed-sessions";
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(DoorRequest))]
[JsonSerializable(typeof(DoorRemovalRequest))]
[JsonSerializable(typeof(DoorsView))]
[JsonSerializable(typeof(DoorCheckView))]
[JsonSerializable(typeof(UserDoorInfo))]
internal sealed partial class DoorJson : JsonSerializerContext;
