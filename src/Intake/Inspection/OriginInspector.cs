using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Origin;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake.Inspection;

/// <summary>
/// Checks mail from unauthenticated clients with SPF, DKIM, ARC and DMARC, adds the results to the header, and applies
/// the DMARC policy.
/// </summary>
/// <param name="authservId">Our name in the Authentication-Results header (RFC 8601 §2.5).</param>
/// <param name="actions">Null to record the results without enforcing DMARC.</param>
internal sealed class OriginInspector(
    OriginCheck check, string authservId, DmarcActions? actions, OriginMetrics metrics, AccountDirectory directory)
    : IMessageInspector
{
    private const string FieldName = "Authentication-Results";

    public async ValueTask<InspectionVerdict> InspectAsync(
        ArrivedMessage message, CancellationToken cancellationToken)
    {
        if (!message.IsFromUntrustedClient)
        {
            return InspectionVerdict.Pass.Unchanged;
        }

        var client = message.Client.Address;
        var facts = new OriginFacts(
            client.IsIPv4MappedToIPv6 ? client.MapToIPv4() : client, message.Envelope.Helo,
            TraceHeaders.AddressOf(message.Envelope.From), authservId)
        {
            IsPassedOn = await IsPassedOnAsync(message).ConfigureAwait(false),
        };
        var report = await check.CheckAsync(facts, message.Octets, cancellationToken).ConfigureAwait(false);
        if (message.Arrival.HasInvitation)
        {
            await InvitationAuthor.CheckAsync(message, report, cancellationToken).ConfigureAwait(false);
        }

        var action = DmarcAction.None;
        if (report.Request != DmarcRequest.Nothing)
        {
            if (actions is not null)
            {
                var recipients = message.Envelope.Recipients;
                action = await actions.MildestAsync(recipients, cancellationToken).ConfigureAwait(false);
            }

            // A message is refused only if the author's policy asks for that too.
            if (action == DmarcAction.Refuse && report.Request != DmarcRequest.Reject)
            {
                action = DmarcAction.Junk;
            }

            metrics.Acted(action);
        }

        if (await WouldFailWithoutGatewayAsync(message, report, cancellationToken).ConfigureAwait(false))
        {
            message.Findings.NoForwardReason =
                $"it fails the DMARC policy of {report.AuthorDomain}, and mail from a gateway is not forwarded then";
        }

        message.Findings.Origin = report;
        message.Findings.JunkReason =
            action == DmarcAction.Junk ? $"it fails the DMARC policy of {report.AuthorDomain}" : null;
        if (action == DmarcAction.Refuse)
        {
            return Refusal(report.AuthorDomain);
        }

        return new InspectionVerdict.Pass { Fields = [FieldOf(report)], IsJunk = action == DmarcAction.Junk };
    }

    /// <summary>Anybody may be a customer of the same filter, so its mail can be forged like any other.</summary>
    private async ValueTask<bool> WouldFailWithoutGatewayAsync(
        ArrivedMessage message, OriginReport report, CancellationToken cancellationToken)
    {
        if (actions is null || report.Waived == DmarcRequest.Nothing || !message.Arrival.Client.IsGateway)
        {
            return false;
        }

        var action = await actions.MildestAsync(message.Envelope.Recipients, cancellationToken).ConfigureAwait(false);
        return action != DmarcAction.None;
    }

    /// <summary>
    /// All recipients must trust the client, or else one tenant's trust would apply to another. A gateway's address
    /// must never pass SPF, so the copies that leave its tenant are held back one by one instead.
    /// </summary>
    private async ValueTask<bool> IsPassedOnAsync(ArrivedMessage message)
    {
        if (message.Arrival.Client.IsGateway)
        {
            return true;
        }

        foreach (var to in message.Envelope.Recipients)
        {
            if (!await directory.TrustsAsync(message.Client.Address, to.Path, to.Expansion).ConfigureAwait(false))
            {
                return false;
            }
        }

        return true;
    }

    private static InspectionVerdict.Refuse Refusal(string authorDomain) => new(new SmtpReply(
        550, "5.7.1", $"Message is not from {authorDomain}, whose DMARC policy is to reject it"));

    private static HeaderField FieldOf(OriginReport report) => new(
        FieldName, Encoding.ASCII.GetString(report.Field.Span)[(FieldName.Length + ":".Length)..].TrimEnd('\r', '\n'));
}
