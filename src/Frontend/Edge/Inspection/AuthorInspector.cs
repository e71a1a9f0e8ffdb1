using MailCluster.Actors.Outbound;
using MailCluster.Frontend.Edge.Sessions;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge.Inspection;

/// <summary>
/// Rejects a user's outbound mail if the From header names someone else, because our DKIM signature would vouch for it.
/// </summary>
/// <param name="sending">Is told of the address for which the user needed a send-as grant.</param>
internal sealed class AuthorInspector(RecipientRoutes routes, SubmissionPolicy? sending = null) : IMessageInspector
{
    private static readonly InspectionVerdict.Refuse NotYours =
        new(new SmtpReply(550, "5.7.1", "The address in From: is not one of yours"));

    /// <summary>True if a user sends to a remote recipient. The envelope sender is checked in the same case.</summary>
    public static bool AppliesTo(SendingParty party, SmtpTransaction envelope) =>
        party is { User: not null, IsTrusted: false }
        && envelope.Recipients.Any(static to => to.Elsewhere.Any(static target => target.ForwardedBy is null));

    public async ValueTask<InspectionVerdict> InspectAsync(ArrivedMessage message, CancellationToken cancellationToken)
    {
        if (await MessageAuthors.ReadAsync(message.Octets, cancellationToken).ConfigureAwait(false) is not { } authors)
        {
            return NotYours;
        }

        foreach (var author in authors)
        {
            if (!await routes.IsOwnAsync(author, message.Envelope.User!, cancellationToken).ConfigureAwait(false))
            {
                return NotYours;
            }
        }

        foreach (var address in authors.Append(TraceHeaders.AddressOf(message.Envelope.From)))
        {
            if (sending is { SentAs: null }
                && await routes.NeedsGrantAsync(address, message.Envelope.User!, cancellationToken)
                    .ConfigureAwait(false))
            {
                sending.SentAs = address;
            }
        }

        return InspectionVerdict.Pass.Unchanged;
    }
}
