using System.Collections.Immutable;

namespace MailCluster.Remote.Origin;

/// <summary>The resource limits and trust settings for sender authentication.</summary>
public sealed record OriginOptions
{
    /// <summary>
    /// The time limit for all checks of one message, 1 to 120 s. The default is 30 s: SPF gets two thirds of it, and
    /// RFC 7208 §4.6.4 recommends at least 20 s. A client waits ten minutes for the reply to its message (RFC 5321
    /// §4.5.3.2.6).
    /// </summary>
    public TimeSpan TimeLimit { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The largest header that is parsed, 16 KiB to 4 MiB. The default is 256 KiB; real headers reach 60 KiB after a
    /// long chain of mailing lists. The body can have any size, because it is hashed in chunks.
    /// </summary>
    public int HeaderOctetsMax { get; init; } = 256 * 1024;

    /// <summary>
    /// The maximum number of DKIM signatures to verify, 1 to 50. The default is 10. Each costs a DNS lookup and CPU
    /// time, and real messages have one to four.
    /// </summary>
    public int SignaturesMax { get; init; } = 10;

    /// <summary>
    /// The maximum number of From domains for which DMARC is checked, 1 to 10. The default is 4; almost every message
    /// has one. A message with more gets "permerror".
    /// </summary>
    public int AuthorDomainsMax { get; init; } = 4;

    /// <summary>
    /// The forwarders and mailing lists (d= of their ARC seals) whose recorded DMARC pass overrides a failure here. The
    /// default is none, because anyone can add a seal (RFC 8617 §9.4).
    /// </summary>
    public ImmutableArray<string> TrustedSealers { get; init; } = [];

    /// <summary>
    /// Enables Sender ID (RFC 4406). It is off by default: it is historic, and it applies SPF records in a way that
    /// their owners did not intend.
    /// </summary>
    public bool ChecksSenderId { get; init; }
}
