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
/// Reads the reports that arrive for a hosted domain, and stores them before the client gets its reply. Mail for the
/// report address ends here. Mail for postmaster and abuse is read too, and is delivered as usual.
/// </summary>
internal sealed class ReportInspector(
    ReportIntake intake, AccountDirectory directory, OriginCheck origin, IBodyStore bodies, SmtpClientOptions host)
    : IMessageInspector, IDisposable
{
    /// <summary>One message is read at a time, because a small one can unpack to much. This many may wait.</summary>
    private const int WaitingMax = 50;

    private static readonly RecipientVerdict ReportAddress = new RecipientVerdict.Local([]);
    private static readonly SmtpReply Busy = new(451, "4.3.2", "Too many reports are arriving, try again later");
    private static readonly string[] ReadAddresses = [ReportOptions.LocalPart, AddressName.Postmaster, "abuse"];

    private readonly SemaphoreSlim _turn = new(1);
    private int _waiting;

    public static bool AppliesTo(SmtpTransaction envelope) => envelope.Recipients.Any(static to =>
        ReadAddresses.Contains(to.Path.LocalPart, StringComparer.OrdinalIgnoreCase));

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
        try
        {
            if (Interlocked.Increment(ref _waiting) > WaitingMax)
            {
                return ending is [] ? InspectionVerdict.Pass.Unchanged : new InspectionVerdict.Refuse(Busy);
            }

            var read = await ReadAsync(message, cancellationToken);
            if (ending is not [] || read is { Reports: not [] } or { Complaint: not null })
            {
                await FileAsync(message, read, ending.Select(static to => to.Item.Path.Domain!), cancellationToken);
            }
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }

        return new InspectionVerdict.Pass { WithoutRecipients = [.. ending.Select(static to => to.Index)] };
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

    /// <param name="domains">The domains at whose report address the message has arrived.</param>
    private async Task FileAsync(
        ArrivedMessage message, ReportMessage? read, IEnumerable<string> domains, CancellationToken cancellationToken)
    {
        var from = await IdentifyAsync(message, read, cancellationToken);
        var problem =
            read is null ? "The message is too large." : await intake.FileAsync(read, from, cancellationToken);
        foreach (var name in problem is null ? [] : domains)
        {
            if (await directory.FindHostedAsync(name, cancellationToken) is { } domain)
            {
                await intake.NoteProblemAsync(domain.Id, from, problem!, cancellationToken);
            }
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
            isProved ? checks.AuthorDomain : "", proof == AddressProof.Dkim);
    }
}
