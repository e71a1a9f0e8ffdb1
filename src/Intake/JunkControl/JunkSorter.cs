using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Intake.Inspection;
using MailCluster.Remote.BlockLists;
using MailCluster.Remote.Origin;
using MailCluster.Remote.Smtp;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores;

namespace MailCluster.Intake.JunkControl;

/// <summary>The copies of one recipient that are treated alike.</summary>
/// <param name="Recipient">The recipient, with only those mailboxes and remote targets.</param>
/// <param name="Reason">The text for the trace. Null if no check had anything to say.</param>
internal sealed record SortedCopies(SmtpRecipient Recipient, bool IsJunk, string? Reason)
{
    /// <summary>The recipient's domain and how long it keeps the copies, or null if they are not quarantined.</summary>
    public (DomainRecord Domain, TimeSpan KeepFor)? Quarantine { get; init; }

    /// <summary>The message may hold malware, or the tenant blocks its sender. A user cannot release it.</summary>
    public bool NeedsAdministrator { get; init; }
}

internal sealed record JunkSorting(ImmutableArray<SortedCopies> Copies, MessageSummary Summary)
{
    public MessageTraits Traits { get; init; }
}

/// <summary>Decides after DATA which copies of a message are delivered, are junk, or go to a quarantine.</summary>
internal sealed class JunkSorter(
    AccountDirectory directory, MailProfiles owners, SenderListStore senders, QuarantineRows quarantine,
    Correspondents correspondents, OriginCheck origin, SmtpClientOptions host, PolicyMetrics metrics,
    LearningMetrics learning, JunkClassifier classifier) : IMessageInspector
{
    /// <summary>
    /// A mailing list or a forward can bring a message back once or twice. More often, the relay host is returning it.
    /// </summary>
    private const int PassesMax = 3;

    private static readonly SmtpReply RelayLoop =
        new(554, "5.4.6", "Mail loop: the relay host keeps returning this message");

    public async ValueTask<InspectionVerdict> InspectAsync(ArrivedMessage message, CancellationToken cancellationToken)
    {
        var client = message.Arrival.Client.Checks ?? new(message.Client.Address);
        var recipients = message.Envelope.Recipients;
        if (message.Arrival.Body.Headers.LocalReceivedFields >= PassesMax && recipients.All(static to =>
            to.Mailboxes.IsEmpty && to.Elsewhere.All(static target => target.IsForRelayDomain)))
        {
            metrics.RelayChecked("loop");
            return new InspectionVerdict.Refuse(RelayLoop);
        }

        if (message.IsFromHost)
        {
            return InspectionVerdict.Pass.Unchanged;
        }

        var domains = new List<DomainRecord?>();
        foreach (var to in recipients)
        {
            domains.Add(await FindDomainAsync(to, cancellationToken));
        }

        // The mail of a user meets only the lists of other tenants.
        var inside = message.Envelope.User?.Tenant;
        var present = await owners.WithListsAsync(recipients.Zip(domains)
            .Where(to => inside is null || (to.Second?.Tenant ?? inside) != inside
                || to.First.Expansion is { LeavesTenant: true })
            .SelectMany(to => new ListScope(to.Second?.Tenant, to.First.Expansion, inside)
                .OwnersOf(to.First.Mailboxes, to.First.Elsewhere))
            .Where(owner => inside is not { } own || owner != ListOwner.Of(own)));
        var listing = inside is null && client.Score is { Action: >= ListAction.Junk } score
            ? $"the client is listed by {score.BlockLists}" : null;
        var findings = message.Findings;
        var mayBeJunk = (findings.JunkReason ?? listing) is not null
            || findings.Content?.Values.Any(static verdict => verdict.IsJunk) == true;
        if (present.Count == 0 && listing is null && findings.Content is null && !(mayBeJunk && correspondents.IsOn))
        {
            return InspectionVerdict.Pass.Unchanged;
        }

        var summary = await MessageSummary.ReadAsync(message.Octets, cancellationToken);
        var acquainted = mayBeJunk && correspondents.IsOn && summary.Authors is [var author]
            ? await correspondents.FilterAsync(recipients.SelectMany(CopyJudge.UsersOf), author, cancellationToken)
            : [];
        var (matches, claimed) =
            await MatchAsync(message, client, summary, present, acquainted.Count > 0, cancellationToken);
        var judge =
            new CopyJudge(matches, claimed, findings, listing, summary, claimed[^1].IsVerified ? acquainted : []);
        var groups = recipients.Zip(domains).SelectMany(to => judge.Split(to.First, to.Second, inside)).ToList();
        if (groups.All(static group => group.Facts.Entry is { Allows: false }))
        {
            groups.ForEach(_ => metrics.SenderMatched("refused"));
            return new InspectionVerdict.Refuse(RecipientChecks.Blocked);
        }

        findings.Sorted = new(await PlaceAsync(judge, groups, present, cancellationToken), summary)
        {
            Traits = findings.Content is null ? MessageTraits.None : MessageTraits.Scored,
        };
        return InspectionVerdict.Pass.Unchanged;
    }

    /// <summary>Returns the hosted domain that gets the recipient's mail, or null.</summary>
    private ValueTask<DomainRecord?> FindDomainAsync(SmtpRecipient to, CancellationToken cancellationToken) =>
        to is { Path.Domain: { } name, Elsewhere: not [{ BypassesTenant: true }] }
            ? directory.FindHostedAsync(name, cancellationToken) : default;

    /// <summary>Judges each group of copies, and sends junk to its tenant's quarantine if that has room.</summary>
    private async ValueTask<ImmutableArray<SortedCopies>> PlaceAsync(
        CopyJudge judge, List<(SmtpRecipient Recipient, CopyFacts Facts)> groups, HashSet<ListOwner> present,
        CancellationToken cancellationToken)
    {
        var copies = ImmutableArray.CreateBuilder<SortedCopies>();
        var rooms = new Dictionary<TenantId, TimeSpan?>();
        foreach (var (recipient, facts) in groups)
        {
            var sorted = judge.Sort(recipient, facts, metrics, learning);
            if (sorted.IsJunk && facts.Content?.CountsFor is { } tenant)
            {
                classifier.CountFiled(tenant, CopyJudge.UsersOf(recipient).Distinct().Count());
            }

            if (sorted.IsJunk && facts.Domain is { } domain && present.Contains(ListOwner.Of(domain.Tenant)))
            {
                if (!rooms.TryGetValue(domain.Tenant, out var keepFor))
                {
                    keepFor = rooms[domain.Tenant] = await quarantine.FindRoomAsync(domain.Tenant, cancellationToken);
                }

                sorted = keepFor is { } time ? sorted with { Quarantine = (domain, time) } : sorted;
            }

            copies.Add(sorted);
        }

        return copies.DrainToImmutable();
    }

    /// <summary>Returns the domains for which SPF (of MAIL FROM, not of HELO) or a DKIM signature has passed.</summary>
    private static IEnumerable<string> VerifiedDomains(OriginReport report) => report.Verdicts
        .Where(static verdict => verdict is { Code: OriginResult.Pass, Method: OriginMethod.Spf or OriginMethod.Dkim })
        .SelectMany(static verdict => verdict.Properties)
        .Where(static property => property.Name == "header.d"
            || (property.Name == "smtp.mailfrom" && property.Value.Contains('@', StringComparison.Ordinal)))
        .Select(static property => DomainName.ToAscii(property.Value[(property.Value.LastIndexOf('@') + 1)..]));

    private async ValueTask<(SenderMatches, ClaimedSender[])> MatchAsync(
        ArrivedMessage message, IncomingClient client, MessageSummary summary, HashSet<ListOwner> present,
        bool isKnown, CancellationToken cancellationToken)
    {
        var sender = TraceHeaders.AddressOf(message.Envelope.From);
        ClaimedSender[] claimed = [new(sender), .. summary.Authors.Select(static author => new ClaimedSender(author))];
        var matches = await senders.MatchAsync(present, claimed, cancellationToken);
        if (message.Findings.Submitter is { } user)
        {
            Array.ForEach(claimed, one => one.IsVerified = Clearance.MayChangeTenant(user));
        }
        else if ((matches.HasAllowEntry || isKnown) && message.IsFromUntrustedClient)
        {
            var report = message.Findings.Origin ?? await origin.CheckAsync(
                new(client.Address, message.Envelope.Helo, sender, host.HostName), message.Octets, cancellationToken);
            var verified = VerifiedDomains(report).ToHashSet();
            Array.ForEach(claimed, one => one.IsVerified = verified.Contains(one.Domain));
        }

        return (matches, claimed);
    }
}
