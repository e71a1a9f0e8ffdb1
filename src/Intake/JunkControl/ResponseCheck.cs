using MailCluster.Actors.Storage;
using MailCluster.Intake.Inspection;
using MailCluster.Messages;
using MailCluster.Remote.Origin;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Intake.JunkControl;

/// <summary>
/// Recognizes bounces of a user's own mail, and answers to it. With the Message-ID of a sent message, a bounce must
/// name the domain of one of its recipients, and an answer must come from such a domain. Without any Message-ID, it
/// must come from a server, and name an address to which the user has written recently.
/// </summary>
internal sealed class ResponseCheck(SentMessages sent, IBodyStore bodies)
{
    /// <summary>Some servers send bounces from these local parts instead of the null sender.</summary>
    private static readonly string[] Daemons = ["mailer-daemon", "mdaemon", "postmaster"];

    /// <summary>Returns the recipients to whose mail the message responds. It reads the store at most once.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<HashSet<MailboxId>> FindUsersAsync(
        ArrivedMessage message, IReadOnlyList<OriginVerdict> checks, CancellationToken cancellationToken)
    {
        var beginning = new byte[Math.Min(message.Octets.Length, QuotedMail.OctetsMax)];
        await message.Octets.ReadAsync(0, beginning, cancellationToken);
        var quoted = await QuotedMail.ReadAsync(bodies, beginning);
        var summary = await MessageSummary.ReadAsync(message.Octets, cancellationToken);
        var domains = DomainsOf(message.Envelope.From, summary, quoted, checks)
            .Select(SentMessages.HashOfDomain).ToHashSet();
        var ids = quoted.AnsweredIds.Union(quoted.QuotedIds).Select(SentMessages.HashOfId).ToArray();
        if (ids.Length == 0 && IsServer(message.Envelope.From))
        {
            // Mail that forges the user's address is returned with that address, so it proves nothing.
            var own = message.Envelope.Recipients.Select(static to => TraceHeaders.AddressOf(to.Path));
            var authors = summary.Authors.Take(1)
                .Where(author => AuthorProof.PlausibleDomainOf(author, message.Envelope.From, checks) is not null);
            var named = quoted.Addresses.Concat(authors).Select(SentMessages.HashOfRecipient);
            ids = [.. named.Except(own.Select(SentMessages.HashOfRecipient))];
            domains = [SentMessage.NoDomain];
        }

        if (ids.Length == 0 || domains.Count == 0)
        {
            return [];
        }

        var recipients = message.Envelope.Recipients;
        var originals = await sent.ListAsync(
            [.. recipients.SelectMany(CopyJudge.UsersOf).Select(static user => user.Value)],
            [.. recipients.Select(static to => SentMessages.HashOfPath(to.Path))], ids, cancellationToken);
        originals.RemoveAll(one => !domains.Contains(one.Domain));

        // Responses to mail that was sent as an alias or a shared mailbox go to those who read that address.
        var senders = originals.Select(static one => one.Sender).ToHashSet();
        var addressed = recipients.Where(to => senders.Contains(SentMessages.HashOfPath(to.Path)));
        return [.. originals.Select(static one => one.User), .. addressed.SelectMany(CopyJudge.UsersOf)];
    }

    private static bool IsServer(SmtpPath sender) => sender.IsNull || IsDaemon(TraceHeaders.AddressOf(sender));

    private static bool IsDaemon(string address) =>
        Daemons.Contains(address.Split('@')[0], StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns the domains of which one must have received the original message.</summary>
    private static List<string> DomainsOf(
        SmtpPath sender, MessageSummary summary, QuotedMail quoted, IReadOnlyList<OriginVerdict> checks)
    {
        List<string> domains = [];

        // Any server on the way can return a message, and few of them sign a bounce.
        var isBounce = quoted.QuotedIds.Length > 0 || summary.IsDeliveryReport || summary.Authors.Any(IsDaemon);
        if (isBounce && IsServer(sender))
        {
            domains.AddRange(quoted.Domains);
        }

        if (summary.Authors is [var author] && AuthorProof.PlausibleDomainOf(author, sender, checks) is { } domain)
        {
            domains.Add(domain);

            // A help desk may answer from a subdomain. That needs a proof, because anybody can invent one.
            if (AuthorProof.ProvedDomainOf(author, checks) is not null)
            {
                domains.Add(domain[(domain.IndexOf('.', StringComparison.Ordinal) + 1)..]);
            }
        }

        return domains;
    }
}
