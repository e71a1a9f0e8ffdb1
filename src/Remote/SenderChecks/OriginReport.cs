using System.Collections.Immutable;
using System.Net;
using MailCluster.Remote.SenderChecks;

namespace MailCluster.Remote.Origin;

/// <param name="HeloName">The argument of HELO or EHLO, which may not be a valid name.</param>
/// <param name="ReversePath">The envelope sender without angle brackets. Empty for the null sender.</param>
/// <param name="AuthservId">Our name in Authentication-Results: (RFC 8601 §2.5), one for the whole cluster.</param>
public sealed record OriginFacts(IPAddress Client, string HeloName, string ReversePath, string AuthservId)
{
    /// <summary>The client is a trusted server that only passes the message on, so SPF cannot be checked.</summary>
    internal bool IsPassedOn { get; init; }

    /// <summary>Keys that may sign only TLS reports count too.</summary>
    internal bool IsTlsReport { get; init; }
}

/// <param name="Field">The Authentication-Results field with its CRLF, to be placed above our Received field.</param>
/// <param name="Request">The action that the DMARC policy requests. Nothing if the failure was overridden.</param>
/// <param name="AuthorDomain">
/// The From domain that the request belongs to, for the SMTP reply. Empty if there is none.
/// </param>
/// <param name="IsOverridden">DMARC failed, but a trusted sealer recorded a pass (RFC 8617 §7.2.1).</param>
public sealed record OriginReport(
    ImmutableArray<OriginVerdict> Verdicts, ReadOnlyMemory<byte> Field, DmarcRequest Request, string AuthorDomain,
    bool IsOverridden)
{
    /// <inheritdoc cref="DmarcVerdict.Reported"/>
    internal ReportedPolicy? Reported { get; init; }

    /// <summary>The action that the DMARC policy would request, if the message had not been passed on.</summary>
    internal DmarcRequest Waived { get; init; }
}
