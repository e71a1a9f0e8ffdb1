using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;
using MailCluster.Shared.Translations;
using MailCluster.Storage.Stores.Filters;

namespace MailCluster.Admin.Filters.Quarantine;

/// <summary>
/// Sends users a daily list of their new quarantined messages. It is a notice, so it stays in their mailbox. Its link
/// leads to the console and releases nothing by itself, because mail scanners follow links.
/// </summary>
internal sealed class QuarantineDigest(
    QuarantineDigestStore digests, QuarantineStore store, MailboxOwners owners, SenderReports reports, Spool spool,
    IBodyStore bodies, PublicEndpoints endpoints, TimeProvider time)
{
    private const int BatchMailboxes = 200;

    /// <summary>The digest must fit in the head of a body, even if quoted-printable triples its size.</summary>
    private const int ListedMax = 50;

    private const int TextOctetsMax = 120;

    /// <summary>The job runs once an hour, so a whole day would move each digest an hour later.</summary>
    private static readonly TimeSpan s_pause = TimeSpan.FromHours(23.5);

    public Job CreateJob() => new("quarantine-digest", JobScope.Cluster, Job.IdleInterval, SendAsync)
    {
        FirstDelay = TimeSpan.FromSeconds(5), Trigger = JobTrigger.Settings, IsThrottled = true,
    };

    /// <summary>Keeps mail clients from turning the junk's own text into links.</summary>
    private static string Harmless(string text) => UntrustedText.OneLine(text, TextOctetsMax)
        .Replace("://", ": //", StringComparison.Ordinal).Replace("www.", "www .", StringComparison.OrdinalIgnoreCase);

    private async Task<JobStep> SendAsync(string position, CancellationToken cancellationToken)
    {
        if (!await digests.IsUsedAsync(cancellationToken))
        {
            return JobStep.Done;
        }

        var after = position.Length == 0 ? 0 : long.Parse(position, CultureInfo.InvariantCulture);
        var mailboxes = await digests.ListMailboxesAsync(after, BatchMailboxes, cancellationToken);
        foreach (var (mailbox, sent) in
            await digests.FilterAsync(mailboxes, time.GetUtcNow() - s_pause, cancellationToken))
        {
            if (await owners.FindAsync(mailbox) is { } user && user.Allows(MailboxAction.SendDigest))
            {
                await SendAsync(user, sent, cancellationToken);
            }
        }

        return mailboxes.Length < BatchMailboxes ? JobStep.Done
            : JobStep.More(mailboxes[^1].ToString(CultureInfo.InvariantCulture));
    }

    private async Task SendAsync(AccountRecord user, DateTimeOffset since, CancellationToken cancellationToken)
    {
        var (now, mailbox) = (time.GetUtcNow(), user.Id.Mailbox);
        var entries = (await store.SearchAsync(
            new(user.Tenant, [], (long.MaxValue, 0), ListedMax + 1) { Mailbox = mailbox }, now, cancellationToken))
            .RemoveAll(entry => entry.Row.Queued <= since);
        if (entries.IsEmpty)
        {
            return;
        }

        var (body, language) = (bodies.NextId(), reports.Mail.LanguageOf(user));
        var message = reports.Mail.Write(
            language, $"{AddressName.Postmaster}@{user.DomainName}", user.Address,
            language.Text("New messages in your quarantine"), Describe(language, user, entries), body, now);
        var origin = MailOrigin.Generated(OriginKind.Notice, user.Tenant, user.Id);
        if (await spool.AcceptAsync(reports.MailOf(message, body, new([mailbox]), now, origin)))
        {
            await digests.SetSentAsync(mailbox, now, cancellationToken);
        }
    }

    private IEnumerable<string> Describe(Language language, AccountRecord user, ImmutableArray<QuarantineEntry> entries)
    {
        var query = user.IsShared ? $"?address={Uri.EscapeDataString(user.Address)}" : "";
        yield return language.Paragraph("These messages were taken for junk and are kept from your mailbox.") + "\n"
            + (endpoints.WebOrigin is { } origin
                ? language.Text("To release one, log in at {url}", $"{origin}/console/user/quarantine{query}")
                : language.Text("Your administrator can release them."));

        string[] labels = [language.Text("From"), language.Text("Subject"), language.Text("Expires")];
        var width = labels.Max(static label => label.Length) + 2;
        foreach (var entry in entries.Take(ListedMax))
        {
            var author = entry.Author.Length > 0 ? entry.Author : entry.Row.Envelope.Sender;
            string[] values = [Harmless(author), Harmless(entry.Subject), language.Date(entry.Expires)];
            yield return string.Join('\n', labels.Zip(values, (label, value) => $"{label}:".PadRight(width) + value));
        }

        if (entries.Length > ListedMax)
        {
            yield return language.Text("There are more messages than this list shows.");
        }
    }
}
