using System.Collections.Immutable;

namespace MailCluster.Frontend.Options;

/// <summary>Whether a listener checks inbound mail with SPF, DKIM, ARC and DMARC.</summary>
public enum SenderChecks
{
    Off,

    /// <summary>Only records the results in an Authentication-Results header.</summary>
    Report,

    /// <summary>Also enforces DMARC, as configured for the recipient's tenant.</summary>
    Policy,
}

/// <summary>The settings shared by all listeners that check senders.</summary>
public sealed record SenderCheckOptions
{
    /// <summary>The authserv-id (RFC 8601 §2.5); null to use the node's EHLO name.</summary>
    public string? Name { get; init; }

    /// <summary>The domains whose ARC seals are trusted.</summary>
    public ImmutableArray<string> TrustedSealers { get; init; } = [];

    public bool ChecksSenderId { get; init; }

    internal static SenderCheckOptions Read(OptionReader reader) => new()
    {
        Name = reader.OptionalText("Name",
            "The authserv-id in Authentication-Results headers (RFC 8601 §2.5). Existing headers with this name are "
            + "removed from all received mail, so all nodes of a cluster should use the same name. "
            + "If null, Outbound.HostName is used, or else Node.Name."),
        TrustedSealers = reader.Texts("TrustedSealers", [],
            "The mailing lists and forwarders whose ARC seals are trusted, by the domain in the seal's d= tag (RFC "
            + "8617). A message that fails DMARC is treated as passing if one of them recorded a pass before changing "
            + "it. The list is empty by default, because anyone can add a seal."),
        ChecksSenderId = reader.Flag("SenderId", false,
            "Also checks Sender ID (RFC 4406). It is off by default, because Sender ID is obsolete and applies SPF "
            + "records in a way that their owners did not intend."),
    };
}
