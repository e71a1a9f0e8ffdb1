using MailCluster.Remote.Origin;
using MailCluster.Remote.SenderChecks;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake.Inspection;

/// <summary>Decides the origin of a message that has arrived by SMTP (invariant I12).</summary>
internal static class ArrivalOrigin
{
    /// <summary>Returns the origin of a message whose addresses nobody has checked.</summary>
    /// <param name="isTrusted">True if the client is listed in RelayFrom.</param>
    public static MailOrigin Of(SmtpTransaction envelope, bool isTrusted)
    {
        var proof = isTrusted ? AddressProof.Host : AddressProof.None;
        return envelope.User is { } user ? MailOrigin.Of(user, proof, proof)
            : isTrusted ? MailOrigin.Host : MailOrigin.Unchecked;
    }

    /// <summary>Returns the origin after the inspectors have run.</summary>
    /// <param name="sender">The envelope sender that they have left.</param>
    public static MailOrigin Of(ArrivedMessage message, SmtpPath sender)
    {
        var given = message.Envelope.From;
        var origin = message.Findings.Submitter ?? (message.Findings.Origin is { } report
            ? Checked(report, given.Domain) : Of(message.Envelope, message.IsFromHost));

        // The checks say nothing about a sender that a milter has set. Milters are the host's.
        return sender == given || !origin.MayBeAnswered ? origin
            : origin with { Sender = message.IsFromUntrustedClient ? AddressProof.None : AddressProof.Host };
    }

    /// <summary>Returns what the sender checks prove about an outsider's message.</summary>
    public static MailOrigin Checked(OriginReport report, string? senderDomain)
    {
        // The result for the EHLO name comes first, and says nothing about the sender.
        var spf = report.Verdicts.LastOrDefault(static verdict => verdict.Method == OriginMethod.Spf)?.Code;
        var domain = senderDomain is null ? null : QueryName.From(senderDomain);
        var sender = IsSigned(report, domain) ? AddressProof.Dkim
            : spf == OriginResult.Pass ? AddressProof.Spf
            : spf is OriginResult.Fail or OriginResult.SoftFail ? AddressProof.Failed
            : AddressProof.None;
        var author = IsSigned(report, report.AuthorDomain) ? AddressProof.Dkim
            : spf == OriginResult.Pass && domain == report.AuthorDomain ? AddressProof.Spf
            : AddressProof.None;
        return MailOrigin.Outsider(sender, author);
    }

    /// <summary>Returns whether the message has a valid DKIM signature of the domain or of a parent of it.</summary>
    private static bool IsSigned(OriginReport report, string? domain) => domain is { Length: > 0 } && report.Verdicts
        .Where(static verdict => verdict is { Method: OriginMethod.Dkim, Code: OriginResult.Pass })
        .SelectMany(static verdict => verdict.Properties)
        .Any(property => property.Name == "header.d" && QueryName.From(property.Value) is { } signer
            && $".{domain}".EndsWith($".{signer}", StringComparison.Ordinal));
}
