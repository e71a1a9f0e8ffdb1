using MailCluster.Actors.Outbound;
using MailCluster.Remote.Origin;
using MailCluster.Remote.SenderChecks;
using MailCluster.Remote.Signing;

namespace MailCluster.Intake.Inspection;

/// <summary>
/// Verifies the From address of one message with a calendar part, because only verified mail may change a calendar.
/// As an inspector, it checks the mail of a user who has logged in.
/// </summary>
internal sealed class InvitationAuthor(RecipientRoutes routes) : IMessageInspector
{
    /// <summary>
    /// Verifies the author if DMARC has passed. For a domain without a usable DMARC record, SPF or DKIM must have
    /// passed for that domain or a parent of it.
    /// </summary>
    public static async ValueTask CheckAsync(
        ArrivedMessage message, OriginReport report, CancellationToken cancellationToken)
    {
        if (await MessageAuthors.ReadAsync(message.Octets, cancellationToken).ConfigureAwait(false) is not [var author]
            || DomainOf(author) is not { } domain || domain != report.AuthorDomain)
        {
            return;
        }

        var dmarc = report.Verdicts.First(static verdict => verdict.Method == OriginMethod.Dmarc).Code;
        message.Findings.IsAuthorVerified = dmarc == OriginResult.Pass || (dmarc != OriginResult.Fail && report.Verdicts
            .Where(static verdict => verdict.Code == OriginResult.Pass).SelectMany(static verdict => verdict.Properties)
            .Any(property => property.Name is "header.d" or "smtp.mailfrom" && DomainOf(property.Value) is { } proven
                && $".{domain}".EndsWith($".{proven}", StringComparison.Ordinal)));
    }

    public async ValueTask<InspectionVerdict> InspectAsync(ArrivedMessage message, CancellationToken cancellationToken)
    {
        var authors = await MessageAuthors.ReadAsync(message.Octets, cancellationToken).ConfigureAwait(false);
        message.Findings.IsAuthorVerified = authors is [var author]
            && await routes.IsOwnAsync(author, message.Envelope.User!, cancellationToken).ConfigureAwait(false);
        return InspectionVerdict.Pass.Unchanged;
    }

    private static string? DomainOf(string address) => QueryName.From(address[(address.LastIndexOf('@') + 1)..]);
}
