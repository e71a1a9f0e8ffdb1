using MailCluster.Actors.Accounts;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Storage;
using MailCluster.Intake.JunkControl;
using MailCluster.Messages.Reports;
using MailCluster.Remote.Origin;
using MailCluster.Remote.Routing;
using MailCluster.Remote.Smtp;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake.Inspection;

/// <summary>
/// Reads the reports that arrive for a hosted domain, and stores them before the client gets its reply. Other mail for
/// the report address goes to the postmaster. Mail for postmaster and abuse is read too, and is delivered as usual.
/// </summary>
internal sealed class ReportInspector(
    ReportIntake intake, AccountDirectory directory, OriginCheck origin, IBodyStore bodies, SmtpClientOptions host)
    : IMessageInspector, IDisposable
{
    /// <summary>One message is read at a time, because a small one can unpack to much. This many may wait.</summary>
    private const int WaitingMax = 50;

    private static readonly RecipientVerdict ReportAddress = new RecipientVerdict.Local([]);
    private static readonly SmtpReply Busy = new(451, "4.3.2", "Too many reports are arriving, try again later");
    private static readonly SmtpReply NoRoom = new(451, "4.2.0", "The postmaster cannot take mail, try again later");

    private static readonly string[] ReadAddresses =
        [ReportOptions.LocalPart, AddressName.Postmaster, AddressName.Abuse];

    private readonly SemaphoreSlim _turn = new(1);
    private int _waiting;

    public static bool AppliesTo(SmtpTransaction envelope) => envelope.Recipients.Any(IsRead);

    /// <summary>Whether the recipient is postmaster, abuse or the report address.</summary>
    public static bool IsRead(SmtpRecipient to) =>
        ReadAddresses.Contains(to.Path.LocalPart, StringComparer.OrdinalIgnoreCase);

    public static SmtpPath PostmasterOf(SmtpPath path) => new(AddressName.Postmaster, path.Domain);

    /// <summary>Whether the recipient is the report address, which has neither a mailbox nor a remote target.</summary>
    public static bool IsReportAddress(SmtpRecipient to) => to is { Mailboxes.IsEmpty: true, Elsewhere.IsEmpty: true }
        && to.Path.LocalPart.Equals(ReportOptions.LocalPart, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns null for any other address. A user or alias with the same name keeps its mail.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<RecipientVerdict?> ResolveAsync(SmtpPath path) =>
        path.LocalPart.Equals(ReportOptions.LocalPart, StringComparison.OrdinalIgnoreCase)
        && await directory.IsUnusedAsync(path) ? ReportAddress : null;

    public async ValueTask<InspectionVerdict> InspectAsync(ArrivedMessage message, CancellationToken cancellationToken)
    {
        var ending = message.Envelope.Recipients.Index().Where(static to => IsReportAddress(to.Item)).ToList();
        var isExpected = ending is not [] || FeedbackEdge.HasReportSubject(message.Arrival.Body.Head.Span);
        try
        {
            if (Interlocked.Increment(ref _waiting) > WaitingMax)
            {
                return isExpected ? new InspectionVerdict.Refuse(Busy) : InspectionVerdict.Pass.Unchanged;
            }

            var read = await ReadAsync(message, cancellationToken);
            if (isExpected || read is { Reports: not [] } or { Complaint: not null } or { HasDmarc: true })
            {
                message.Findings.IsReadAsReport = await FileAsync(message, read, cancellationToken);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }

        List<SmtpRecipient> passed = [];
        foreach (var (_, to) in message.Findings.IsReadAsReport ? [] : ending)
        {
            if (await message.ResolveAsync(PostmasterOf(to.Path)) is not RecipientVerdict.Local way)
            {
                return new InspectionVerdict.Refuse(NoRoom);
            }

            passed.Add(to with { Mailboxes = way.Mailboxes, Elsewhere = way.Elsewhere, Expansion = way.Expansion });
        }

        return new InspectionVerdict.Pass
        {
            WithoutRecipients = [.. ending.Select(static to => to.Index)], AddedRecipients = [.. passed],
        };
    }

    public void Dispose() => _turn.Dispose();

    /// <returns>Null if the message is too large.</returns>
    private async Task<ReportMessage?> ReadAsync(ArrivedMessage message, CancellationToken cancellationToken)
    {
        if (message.Octets.Length > ReportMessage.OctetsMax)
        {
            return null;
        }

        await _turn.WaitAsync(cancellationToken);
        try
        {
            var octets = new byte[message.Octets.Length];
            await message.Octets.ReadAsync(0, octets, cancellationToken);

            // The session's thread may be one that serves other connections too.
            return await Task.Run(() => ReportMessage.ReadAsync(bodies, octets).AsTask(), cancellationToken);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <returns>False if something in the message was not used.</returns>
    private async Task<bool> FileAsync(ArrivedMessage message, ReportMessage? read, CancellationToken cancellationToken)
    {
        var from = await IdentifyAsync(message, read, cancellationToken);
        var addressed = await DomainsOfAsync(IsRead);
        if ((read is null ? "The message is too large."
            : await intake.FileAsync(read, from, addressed, cancellationToken)) is not { } problem)
        {
            return true;
        }

        var isLost = read?.HasLoss ?? true;
        var affected = isLost ? await intake.FindAffectedAsync(from.Subject, addressed, cancellationToken)
            : await DomainsOfAsync(IsReportAddress);
        foreach (var domain in affected)
        {
            await intake.NoteProblemAsync(domain, from, problem, isLost, cancellationToken);
        }

        return false;

        async Task<List<DomainRecord>> DomainsOfAsync(Func<SmtpRecipient, bool> isMeant)
        {
            List<DomainRecord> domains = [];
            foreach (var to in message.Envelope.Recipients.Where(isMeant))
            {
                if (to.Path.Domain is { } name && await directory.FindHostedAsync(name, cancellationToken) is { } one)
                {
                    domains.Add(one);
                }
            }

            return domains;
        }
    }

    private async Task<ReportSender> IdentifyAsync(
        ArrivedMessage message, ReportMessage? read, CancellationToken cancellationToken)
    {
        var (envelope, isTls) = (message.Envelope, read?.Reports is [{ Kind: ReportKind.Tls }, ..]);
        var facts = new OriginFacts(
            SpecialNetworks.Plain(message.Client.Address), envelope.Helo, TraceHeaders.AddressOf(envelope.From),
            host.HostName)
        {
            IsTlsReport = isTls,
        };
        var checks = (isTls ? null : message.Findings.Origin)
            ?? await origin.CheckAsync(facts, message.Octets, cancellationToken);
        var proof = ArrivalOrigin.Checked(checks, envelope.From.Domain).Author;
        var isProved = proof != AddressProof.None
            || checks.Verdicts.Any(static one => one is { Method: OriginMethod.Dmarc, Code: OriginResult.Pass });
        var summary = await MessageSummary.ReadAsync(message.Octets, cancellationToken);
        return new(
            summary.Authors is [var author] ? author : "", message.QueueId,
            isProved ? checks.AuthorDomain : "", proof == AddressProof.Dkim, summary.Subject);
    }
}
