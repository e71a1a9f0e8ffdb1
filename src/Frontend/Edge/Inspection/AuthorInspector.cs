using MailCluster.Actors.Outbound;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge.Inspection;

/// <summary>
/// Refuses a user's mail for other hosts when From: names somebody else. Our DKIM signature would vouch for that name.
/// </summary>
internal sealed class AuthorInspector(RecipientRoutes routes) : IMessageInspector
{
    private static readonly InspectionVerdict.Refuse NotYours =
        new(new SmtpReply(550, "5.7.1", "The address in From: is not one of yours"));

    /// <summary>True where the envelope sender is checked too: a user names a recipient at another host.</summary>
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

        return InspectionVerdict.Pass.Unchanged;
    }
}
