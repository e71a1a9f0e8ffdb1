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
        if (envelope.User is { } user)
        {
            var proof = isTrusted ? AddressProof.Host : AddressProof.None;
            return MailOrigin.Of(user, proof, proof);
        }

        return isTrusted ? MailOrigin.Host : MailOrigin.Unchecked;
    }

    /// <summary>Returns the origin after the inspectors have run.</summary>
    /// <param name="sender">The envelope sender that they have left.</param>
    public static MailOrigin Of(ArrivedMessage message, SmtpPath sender)
    {
        var origin = AsInspected(message);
        if (sender == message.Envelope.From || !origin.MayBeAnswered)
        {
            return origin;
        }

        // The checks say nothing about a sender that a milter has set. Milters are the host's.
        return origin with { Sender = message.IsFromUntrustedClient ? AddressProof.None : AddressProof.Host };
    }

    /// <summary>A gateway in RelayFrom may relay to other domains, but that does not prove its From.</summary>
    public static MailOrigin WithoutSharedProof(MailOrigin origin, IntakeClient client)
    {
        var isProvedByAddress = origin.Author == AddressProof.Host;
        return client.IsSharedRelay && isProvedByAddress ? origin with { Author = AddressProof.None } : origin;
    }

    /// <summary>Returns what the sender checks prove about an outsider's message.</summary>
    public static MailOrigin Checked(OriginReport report, string? senderDomain)
    {
        // The result for the EHLO name comes first, and says nothing about the sender.
        var spf = report.Verdicts.LastOrDefault(static verdict => verdict.Method == OriginMethod.Spf)?.Code;
        var domain = senderDomain is null ? null : QueryName.From(senderDomain);
        var sender = spf switch
        {
            _ when IsSigned(report, domain) => AddressProof.Dkim,
            OriginResult.Pass => AddressProof.Spf,
            OriginResult.Fail or OriginResult.SoftFail => AddressProof.Failed,
            _ => AddressProof.None,
        };
        var author = spf switch
        {
            _ when IsSigned(report, report.AuthorDomain) => AddressProof.Dkim,
            OriginResult.Pass when domain == report.AuthorDomain => AddressProof.Spf,
            _ => AddressProof.None,
        };
        return MailOrigin.Outsider(sender, author);
    }

    /// <summary>Returns the origin for the envelope sender that the client gave.</summary>
    private static MailOrigin AsInspected(ArrivedMessage message)
    {
        if (message.Findings.Submitter is { } submitter)
        {
            return submitter;
        }

        if (message.Findings.Origin is { } report)
        {
            var origin = Checked(report, message.Envelope.From.Domain);
            return message.Findings.NoForwardReason is null ? origin : origin with { Author = AddressProof.Failed };
        }

        return Of(message.Envelope, message.IsClientInRelayFrom);
    }

    /// <summary>Returns whether the message has a valid DKIM signature of the domain or of a parent of it.</summary>
    private static bool IsSigned(OriginReport report, string? domain)
    {
        if (string.IsNullOrEmpty(domain))
        {
            return false;
        }

        return report.Verdicts
            .Where(static verdict => verdict is { Method: OriginMethod.Dkim, Code: OriginResult.Pass })
            .SelectMany(static verdict => verdict.Properties)
            .Any(NamesDomainOrParent);

        bool NamesDomainOrParent(OriginProperty property) =>
            property.Name == "header.d"
            && QueryName.From(property.Value) is { } signer
            && AuthorProof.IsWithin(domain, signer);
    }
}
