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
using MailCluster.Storage.Stores.Filters;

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

/// <summary>The result of <see cref="JunkSorter"/>, which <see cref="SortedDelivery"/> commits.</summary>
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
        if (message.Arrival.Body.Headers.LocalReceivedFields >= PassesMax && recipients.All(GoesOnlyToRelayHost))
        {
            metrics.RelayChecked("loop");
            return new InspectionVerdict.Refuse(RelayLoop);
        }

        if (message.IsClientInRelayFrom)
        {
            return InspectionVerdict.Pass.Unchanged;
        }

        var addressees = new List<Addressee>();
        foreach (var to in recipients)
        {
            addressees.Add(new(to, await FindDomainAsync(to, cancellationToken)));
        }

        var senderTenant = message.Envelope.User?.Tenant;
        var ownersWithLists = await owners.WithListsAsync(ListOwnersOf(addressees, senderTenant));
        string? listing = null;
        if (senderTenant is null && client.Score is { Action: >= ListAction.Junk } score)
        {
            listing = $"the client is listed by {score.BlockLists}";
        }

        var findings = message.Findings;
        var mayBeJunk = findings.JunkReason is not null
            || listing is not null
            || findings.Content?.Values.Any(static verdict => verdict.IsJunk) == true;
        var asksCorrespondents = mayBeJunk && correspondents.IsOn;
        var hasFindings = listing is not null || findings.Content is not null || findings.NoForwardReason is not null;
        if (ownersWithLists.Count == 0 && !hasFindings && !asksCorrespondents)
        {
            return InspectionVerdict.Pass.Unchanged;
        }

        var summary = await MessageSummary.ReadAsync(message.Octets, cancellationToken);
        HashSet<MailboxId> acquainted;
        if (asksCorrespondents && summary.Authors is [var author])
        {
            var users = recipients.SelectMany(CopyJudge.UsersOf);
            acquainted = await correspondents.FilterAsync(users, author, cancellationToken);
        }
        else
        {
            acquainted = [];
        }

        var (matches, claimed) = await MatchAsync(
            message, client, summary, ownersWithLists, isKnown: acquainted.Count > 0, cancellationToken);

        // Knowing an author counts only if that author, who is the last claimed sender, is proved.
        var judge =
            new CopyJudge(matches, claimed, findings, listing, summary, claimed[^1].IsVerified ? acquainted : []);
        var groups = addressees.SelectMany(to => judge.Split(to.Recipient, to.Domain, senderTenant)).ToList();
        if (groups.All(static group => group.Facts.Entry is { Allows: false }))
        {
            foreach (var _ in groups)
            {
                metrics.SenderMatched("refused");
            }

            return new InspectionVerdict.Refuse(RecipientChecks.Blocked);
        }

        var copies = await PlaceAsync(judge, groups, ownersWithLists, cancellationToken);
        findings.Sorted = new(copies, summary)
        {
            Traits = findings.Content is null ? MessageTraits.None : MessageTraits.Scored,
        };
        return InspectionVerdict.Pass.Unchanged;
    }

    private static bool GoesOnlyToRelayHost(SmtpRecipient to) =>
        to.Mailboxes.IsEmpty && to.Elsewhere.All(static target => target.IsForRelayDomain);

    /// <summary>Returns whose sender lists apply. The mail of a user meets only the lists of other tenants.</summary>
    private static IEnumerable<ListOwner> ListOwnersOf(List<Addressee> addressees, TenantId? senderTenant)
    {
        if (senderTenant is not { } own)
        {
            return addressees.SelectMany(OwnersOf);
        }

        return addressees
            .Where(to => to.LeavesTenant(own))
            .SelectMany(OwnersOf)
            .Where(owner => owner != ListOwner.Of(own));

        IEnumerable<ListOwner> OwnersOf(Addressee to)
        {
            var scope = new ListScope(to.Domain?.Tenant, to.Recipient.Expansion, senderTenant);
            return scope.OwnersOf(to.Recipient.Mailboxes, to.Recipient.Elsewhere);
        }
    }

    /// <summary>Returns the hosted domain that gets the recipient's mail, or null.</summary>
    private ValueTask<DomainRecord?> FindDomainAsync(SmtpRecipient to, CancellationToken cancellationToken)
    {
        if (to.Path.Domain is not { } name || to.Elsewhere is [{ BypassesTenant: true }])
        {
            return default;
        }

        return directory.FindHostedAsync(name, cancellationToken);
    }

    /// <summary>Judges each group of copies, and sends junk to its tenant's quarantine if that has room.</summary>
    private async ValueTask<ImmutableArray<SortedCopies>> PlaceAsync(
        CopyJudge judge, List<(SmtpRecipient Recipient, CopyFacts Facts)> groups,
        HashSet<ListOwner> ownersWithLists, CancellationToken cancellationToken)
    {
        var copies = ImmutableArray.CreateBuilder<SortedCopies>();

        // How long each tenant's quarantine keeps a message, or null if it cannot take one.
        var keepTimes = new Dictionary<TenantId, TimeSpan?>();
        foreach (var (recipient, facts) in groups)
        {
            var sorted = judge.Sort(recipient, facts, metrics, learning);
            if (sorted.IsJunk && facts.Content?.CountsFor is { } tenant)
            {
                classifier.CountFiled(tenant, CopyJudge.UsersOf(recipient).Distinct().Count());
            }

            if (sorted.IsJunk && facts.Domain is { } domain && ownersWithLists.Contains(ListOwner.Of(domain.Tenant)))
            {
                if (!keepTimes.TryGetValue(domain.Tenant, out var keepFor))
                {
                    keepFor = await quarantine.FindRoomAsync(domain.Tenant, cancellationToken);
                    keepTimes[domain.Tenant] = keepFor;
                }

                if (keepFor is { } time)
                {
                    sorted = sorted with { Quarantine = (domain, time) };
                }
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

    /// <summary>Finds the list entries for the envelope sender and the authors, and marks the proved ones.</summary>
    /// <param name="isKnown">True if a recipient knows the author.</param>
    private async ValueTask<(SenderMatches Matches, ClaimedSender[] Claimed)> MatchAsync(
        ArrivedMessage message, IncomingClient client, MessageSummary summary, HashSet<ListOwner> ownersWithLists,
        bool isKnown, CancellationToken cancellationToken)
    {
        var sender = TraceHeaders.AddressOf(message.Envelope.From);
        ClaimedSender[] claimed = [new(sender), .. summary.Authors.Select(static author => new ClaimedSender(author))];
        var matches = await senders.MatchAsync(ownersWithLists, claimed, cancellationToken);
        if (message.Findings.Submitter is { } user)
        {
            foreach (var one in claimed)
            {
                one.IsVerified = Clearance.MayChangeTenant(user);
            }
        }
        else if ((matches.HasAllowEntry || isKnown) && message.IsFromUntrustedClient)
        {
            var report = message.Findings.Origin ?? await origin.CheckAsync(
                new(client.Address, message.Envelope.Helo, sender, host.HostName), message.Octets, cancellationToken);
            var verified = VerifiedDomains(report).ToHashSet();
            foreach (var one in claimed)
            {
                one.IsVerified = verified.Contains(one.Domain);
            }
        }

        return (matches, claimed);
    }

    /// <summary>A recipient with its hosted domain, which is null for a remote one.</summary>
    private readonly record struct Addressee(SmtpRecipient Recipient, DomainRecord? Domain)
    {
        public bool LeavesTenant(TenantId tenant) =>
            (Domain is not null && Domain.Tenant != tenant) || Recipient.Expansion is { LeavesTenant: true };
    }
}
