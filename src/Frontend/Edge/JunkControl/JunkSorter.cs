using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Quarantine;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Remote.BlockLists;
using MailCluster.Remote.Origin;
using MailCluster.Remote.Smtp;
using MailCluster.Shared;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend.Edge.JunkControl;

/// <summary>The copies of one recipient that are treated alike.</summary>
/// <param name="Recipient">The recipient, with only those mailboxes and remote targets.</param>
/// <param name="Reason">The text for the trace. Null if no check had anything to say.</param>
internal sealed record SortedCopies(SmtpRecipient Recipient, bool IsJunk, string? Reason)
{
    /// <summary>The recipient's domain and how long it keeps the copies, or null if they are not quarantined.</summary>
    public (DomainRecord Domain, TimeSpan KeepFor)? Quarantine { get; init; }
}

internal sealed record JunkSorting(ImmutableArray<SortedCopies> Copies, MessageSummary Summary);

/// <summary>Decides after DATA which copies of a message are delivered, are junk, or go to a quarantine.</summary>
internal sealed class JunkSorter(
    AccountDirectory directory, ListOwners owners, SenderListStore senders, QuarantineRows quarantine,
    OriginCheck origin, SmtpClientOptions host, PolicyMetrics metrics)
{
    /// <summary>
    /// A mailing list or a forward can bring a message back once or twice. More often, the relay host is returning it.
    /// </summary>
    private const int PassesMax = 3;

    private static readonly SmtpReply RelayLoop =
        new(554, "5.4.6", "Mail loop: the relay host keeps returning this message");

    public async ValueTask<InspectionVerdict> SortAsync(
        ArrivedMessage message, IncomingClient client, int passes, CancellationToken cancellationToken)
    {
        var recipients = message.Envelope.Recipients;
        if (passes >= PassesMax && recipients.All(static to =>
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
            domains.Add(to.Path.Domain is { } name ? await directory.FindHostedAsync(name, cancellationToken) : null);
        }

        // The mail of a user meets only the lists of other tenants.
        var inside = message.Envelope.User?.Tenant;
        var present = await owners.FilterAsync(recipients.Zip(domains)
            .Where(to => inside is null || (to.Second?.Tenant ?? inside) != inside
                || to.First.Expansion is { LeavesTenant: true })
            .SelectMany(to => new ListScope(to.Second?.Tenant, to.First.Expansion, inside)
                .OwnersOf(to.First.Mailboxes, to.First.Elsewhere))
            .Where(owner => inside is not { } own || owner != ListOwner.Of(own)));
        var listing = inside is null && client.Score is { Action: >= ListAction.Junk } score
            ? $"the client is listed by {score.BlockLists}" : null;
        if (present.Count == 0 && listing is null)
        {
            return InspectionVerdict.Pass.Unchanged;
        }

        var summary = await MessageSummary.ReadAsync(message.Octets, cancellationToken);
        var (matches, claimed) = await MatchAsync(message, client, summary, present, cancellationToken);
        var judge = new Judge(matches, claimed, message.Findings, listing, summary);
        var groups = recipients.Zip(domains).SelectMany(to => judge.Split(to.First, to.Second, inside)).ToList();
        if (groups.All(static group => group.Entry is { Allows: false }))
        {
            groups.ForEach(_ => metrics.SenderMatched("refused"));
            return new InspectionVerdict.Refuse(RecipientChecks.Blocked);
        }

        var copies = ImmutableArray.CreateBuilder<SortedCopies>();
        var rooms = new Dictionary<TenantId, TimeSpan?>();
        foreach (var (recipient, domain, entry) in groups)
        {
            var sorted = judge.Sort(recipient, entry, metrics);
            if (sorted.IsJunk && domain is not null && present.Contains(ListOwner.Of(domain.Tenant)))
            {
                if (!rooms.TryGetValue(domain.Tenant, out var keepFor))
                {
                    keepFor = rooms[domain.Tenant] = await quarantine.FindRoomAsync(domain.Tenant, cancellationToken);
                }

                sorted = keepFor is { } time ? sorted with { Quarantine = (domain, time) } : sorted;
            }

            copies.Add(sorted);
        }

        message.Findings.Sorted = new(copies.DrainToImmutable(), summary);
        return InspectionVerdict.Pass.Unchanged;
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
        CancellationToken cancellationToken)
    {
        var sender = TraceHeaders.AddressOf(message.Envelope.From);
        ClaimedSender[] claimed = [new(sender), .. summary.Authors.Select(static author => new ClaimedSender(author))];
        var matches = await senders.MatchAsync(present, claimed, cancellationToken);
        if (message.Findings.Submitter is { } user)
        {
            Array.ForEach(claimed, one => one.IsVerified = Clearance.MayChangeTenant(user));
        }
        else if (matches.HasAllowEntry && message.IsFromUntrustedClient)
        {
            var report = message.Findings.Origin ?? await origin.CheckAsync(
                new(client.Address, message.Envelope.Helo, sender, host.HostName), message.Octets, cancellationToken);
            var verified = VerifiedDomains(report).ToHashSet();
            Array.ForEach(claimed, one => one.IsVerified = verified.Contains(one.Domain));
        }

        return (matches, claimed);
    }

    /// <param name="listing">Why the DNS lists make the message junk, or null.</param>
    private sealed class Judge(
        SenderMatches matches, ClaimedSender[] senders, MessageFindings findings, string? listing,
        MessageSummary summary)
    {
        /// <summary>
        /// Groups the copies of a recipient by the list entry that decides about them. A blocked copy for another
        /// tenant has no domain, because the domain's tenant could release it from its quarantine.
        /// </summary>
        public IEnumerable<(SmtpRecipient Recipient, DomainRecord? Domain, SenderEntry? Entry)> Split(
            SmtpRecipient to, DomainRecord? domain, TenantId? inside)
        {
            var (scope, isOpen) =
                (new ListScope(domain?.Tenant, to.Expansion, inside), RecipientChecks.IsPostmaster(to.Path));
            var mailboxes = to.Mailboxes.ToLookup(
                mailbox => KeyOf(isOpen ? null : scope.Decide(matches, mailbox, senders), scope.TenantOf(mailbox)));
            var remote = to.Elsewhere.ToLookup(
                target => KeyOf(isOpen ? null : scope.Decide(matches, target, senders), scope.TenantOf(target)));
            return mailboxes.Select(static group => group.Key).Union(remote.Select(static group => group.Key))
                .Select(key => (
                    to with { Mailboxes = [.. mailboxes[key]], Elsewhere = [.. remote[key]] }, key.Domain, key.Entry));

            (SenderEntry? Entry, DomainRecord? Domain) KeyOf(SenderEntry? entry, TenantId? tenant) =>
                (entry, entry is { Allows: false } && tenant != domain?.Tenant ? null : domain);
        }

        public SortedCopies Sort(SmtpRecipient to, SenderEntry? entry, PolicyMetrics metrics)
        {
            var list = entry is { Owner.IsTenant: true } ? "the tenant's list" : "the user's list";
            if (entry is { Allows: false })
            {
                metrics.SenderMatched("junk");
                return new(to, IsJunk: true, $"{list} blocks {entry.Pattern}");
            }

            var reason = findings.JunkReason ?? (RecipientChecks.IsPostmaster(to.Path) ? null : listing);
            var isDangerous = findings.IsDangerous || (findings.JunkReason is not null && summary.IsInfected);
            if (reason is not null && entry is not null && !isDangerous)
            {
                metrics.SenderMatched("allowed");
                return new(to, IsJunk: false, $"{list} allows {entry.Pattern}");
            }

            if (reason is not null && findings.JunkReason is null)
            {
                metrics.Listed("junk");
            }

            return new(to, IsJunk: reason is not null, reason);
        }
    }
}
