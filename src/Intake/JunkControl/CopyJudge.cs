using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Storage;
using MailCluster.Intake.Inspection;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;

namespace MailCluster.Intake.JunkControl;

/// <summary>The inputs of the junk verdict that differ between the copies of a message.</summary>
/// <param name="Domain">The hosted domain whose tenant may quarantine the copy.</param>
/// <param name="Entry">The deciding entry of the sender lists.</param>
/// <param name="Content">The classifier's verdict, if it applies.</param>
/// <param name="KnowsAuthor">The user has written to the proven author, or has the author as a contact.</param>
internal readonly record struct CopyFacts(
    DomainRecord? Domain, SenderEntry? Entry, ContentVerdict? Content, bool KnowsAuthor)
{
    /// <summary>Why the copy must not leave the recipient's tenant. Null if it may, or does not.</summary>
    public string? NoForwardReason { get; init; }
}

/// <summary>Decides for each copy of one message whether it is junk.</summary>
/// <param name="listing">Why the DNS lists make the message junk, or null.</param>
/// <param name="acquainted">The recipients for whom the author is a known correspondent.</param>
internal sealed class CopyJudge(
    SenderMatches matches, ClaimedSender[] senders, MessageFindings findings, string? listing, MessageSummary summary,
    HashSet<MailboxId> acquainted)
{
    /// <summary>Returns the users who get a recipient's copies or forward them.</summary>
    public static IEnumerable<MailboxId> UsersOf(SmtpRecipient to) =>
        to.Mailboxes.Concat(to.Elsewhere.Select(static far => far.Owner).OfType<MailboxId>());

    /// <summary>
    /// Groups the copies of a recipient by their facts. A blocked copy for another tenant has no domain, because the
    /// domain's tenant could release it from its quarantine.
    /// </summary>
    public IEnumerable<(SmtpRecipient Recipient, CopyFacts Facts)> Split(
        SmtpRecipient to, DomainRecord? domain, TenantId? inside)
    {
        var scope = new ListScope(domain?.Tenant, to.Expansion, inside);

        // No sender list applies to the postmaster.
        var isOpen = RecipientChecks.IsPostmaster(to.Path);
        var mailboxes = to.Mailboxes.ToLookup(FactsOfMailbox);
        var remote = to.Elsewhere.ToLookup(FactsOfRemote);
        return mailboxes.Select(static group => group.Key).Union(remote.Select(static group => group.Key))
            .Select(facts => (to with { Mailboxes = [.. mailboxes[facts]], Elsewhere = [.. remote[facts]] }, facts));

        CopyFacts FactsOfMailbox(MailboxId mailbox)
        {
            var entry = isOpen ? null : scope.Decide(matches, mailbox, senders);
            var tenant = scope.TenantOf(mailbox);
            var facts = FactsOf(entry, tenant, mailbox);
            return tenant == domain?.Tenant ? facts : facts with { NoForwardReason = findings.NoForwardReason };
        }

        CopyFacts FactsOfRemote(RemoteTarget far)
        {
            var entry = isOpen ? null : scope.Decide(matches, far, senders);
            var facts = FactsOf(entry, scope.TenantOf(far), far.Owner ?? default);
            return far.IsForRelayDomain ? facts : facts with { NoForwardReason = findings.NoForwardReason };
        }

        CopyFacts FactsOf(SenderEntry? entry, TenantId? tenant, MailboxId user)
        {
            var isBlockedByOtherTenant = entry is { Allows: false } && tenant != domain?.Tenant;
            var content = ClassifierInspector.Judges(to) ? findings.Content?.GetValueOrDefault(user) : null;
            return new(isBlockedByOtherTenant ? null : domain, entry, content, KnowsAuthor: acquainted.Contains(user));
        }
    }

    /// <summary>Decides whether one group of copies is junk, and gives the reason.</summary>
    public SortedCopies Sort(SmtpRecipient to, CopyFacts facts, PolicyMetrics metrics, LearningMetrics learning)
    {
        var entry = facts.Entry;
        var content = facts.Content;
        var list = entry is { Owner.IsTenant: true } ? "the tenant's list" : "the user's list";
        var isDangerous = findings.IsDangerous || (findings.JunkReason is not null && summary.IsInfected);
        if (entry is { Allows: false })
        {
            metrics.SenderMatched("junk");
            return new(to, IsJunk: true, $"{list} blocks {entry.Pattern}")
            {
                NeedsAdministrator = isDangerous || entry.Owner.IsTenant,
            };
        }

        if (facts.NoForwardReason is { } obstacle)
        {
            return new(to, IsJunk: true, obstacle) { NeedsAdministrator = isDangerous };
        }

        var listed = RecipientChecks.IsPostmaster(to.Path) ? null : listing;
        var reason = findings.JunkReason ?? listed ?? (content is { IsJunk: true } ? content.Reason : null);
        if (reason is not null && entry is not null && !isDangerous)
        {
            metrics.SenderMatched("allowed");
            return new(to, IsJunk: false, $"{list} allows {entry.Pattern}");
        }

        if (reason is not null && facts.KnowsAuthor && !isDangerous)
        {
            learning.Judged("correspondent");
            return new(to, IsJunk: false, $"the user knows {summary.Authors[0]}");
        }

        if (listed is not null && findings.JunkReason is null)
        {
            metrics.Listed("junk");
        }

        return new(to, IsJunk: reason is not null, reason ?? content?.Reason) { NeedsAdministrator = isDangerous };
    }
}
